/** Runs SQL on an application's database, at a prompt or from a stream. */
import { createConnection } from 'mysql2/promise';
import { abortable, messageOf, OperationError } from '@holdfast/base';
import type { ProgramStreams, SqlAccess } from '@holdfast/client/database';
import { closeConnection, connectionOptions, parseConnectionUrl } from '@holdfast/mariadb';
import { syncTablePrivileges } from '@holdfast/mariadb/accounts';
import { MARK_AS_SHELL } from '@holdfast/mariadb/activity';

/** The read address leads to the primary when there is no replica, so the session itself refuses writes. */
const READ_ONLY = 'SET SESSION TRANSACTION READ ONLY';

export interface ShellRequest extends ProgramStreams {
  readonly read: boolean;
  /** Draws results as tables instead of separating the columns with tabs. */
  readonly asTables: boolean;
}

/** `database top` does not show an external database, which therefore needs no mark. */
function setupOf({ app }: SqlAccess, read: boolean): string[] {
  return [...(app.database?.topology === 'external' ? [] : [MARK_AS_SHELL]), ...(read ? [READ_ONLY] : [])];
}

/** @returns whether every statement succeeded */
export async function runShell(
  access: SqlAccess,
  { read, asTables, ...streams }: ShellRequest,
): Promise<boolean> {
  const { database = '' } = parseConnectionUrl(access.url);
  const setup = setupOf(access, read);
  const args = [
    '--default-character-set=utf8mb4',
    '--max-allowed-packet=1G',
    `--database=${database}`,
    ...(setup.length === 0 ? [] : [`--init-command=${setup.join('; ')}`]),
    ...(asTables ? ['--table'] : []),
  ];
  const code = await access.run('mariadb', args, streams);
  if (code === undefined) throw new OperationError('the session was interrupted, or its connection was lost');
  if (!read) await syncTablePrivileges(access.url);
  return code === 0;
}

/**
 * Runs one statement. Dates, decimals and integers that a number cannot hold are returned as strings.
 * @returns its rows, or the number of rows that it changed
 */
export async function runStatement(
  access: SqlAccess,
  { sql, read, signal }: { readonly sql: string; readonly read: boolean; readonly signal: AbortSignal },
): Promise<{ rows: unknown[] } | { affectedRows: number }> {
  const { url } = access;
  const connection = await createConnection({
    ...connectionOptions(url),
    dateStrings: true,
    supportBigNumbers: true,
  });
  connection.on('error', () => undefined);
  try {
    for (const statement of setupOf(access, read)) await connection.query(statement);
    const [result] = await abortable(connection.query(sql), signal);
    if (Array.isArray(result)) return { rows: result };
    await syncTablePrivileges(url);
    return { affectedRows: result.affectedRows };
  } catch (error) {
    throw new OperationError(messageOf(error));
  } finally {
    await closeConnection(connection);
  }
}
