/**
 * The main connection of a migrator or a journal reader. Statements may take hours, so only the caller's signal limits
 * them.
 */

import { connect as openSocket, type Socket } from 'node:net';
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { errorCode, OperationError, sleep, UserError } from '@holdfast/base';
import { connectionOptions, isRefusal, parseConnectionUrl, redacted } from '@holdfast/mariadb';
import { keepAlive } from './keep-alive.ts';
import { readNonDefault } from './server-variables.ts';

/** A connection and the database that its URL names. */
export interface DatabaseTarget {
  readonly connection: Connection;
  readonly database: string;
  /** Closes the socket at once, even if the server has vanished. A running query rejects. */
  readonly cut: () => void;
}

/** How long to wait for a killed statement to stop, and for a graceful close, in ms. */
const stopTimeoutMs = 5_000;
const closeTimeoutMs = 1_000;

/** The idle time before TCP keepalive probes start, in ms. */
const keepAliveMs = 30_000;

/** A value for `sql_select_limit` that means no limit. */
const noLimit = Number.MAX_SAFE_INTEGER;

/** The server closes a migrator's connection after this many idle seconds. */
const idleTimeoutSeconds = 30;

/**
 * Connects. Aborting `signal` cuts the connection at any point, and otherwise the caller closes it with `disconnect`.
 * @param socketPath replaces the URL's host and port
 * @throws UserError for a URL without a database, and OperationError if the server is unreachable or rejects the login
 */
export async function connect(
  url: string,
  signal?: AbortSignal,
  socketPath?: string,
): Promise<DatabaseTarget> {
  const { database, host, port } = parseConnectionUrl(url);
  if (database === undefined) {
    throw new UserError(`the database URL ${redacted(url)} names no database: add it after the last slash`);
  }
  signal?.throwIfAborted();
  // We create the socket ourselves, because the driver's way of closing it waits for the other side.
  let socket: Socket | undefined;
  const stream = (): Socket => {
    socket = openSocket(
      socketPath === undefined
        ? { host, port, keepAlive: true, keepAliveInitialDelay: keepAliveMs, noDelay: true }
        : { path: socketPath },
    );
    return socket;
  };
  const cut = (): void => void socket?.destroy();
  signal?.addEventListener('abort', cut, { once: true });
  try {
    // By default the driver captures a stack trace for every query, which no message shows.
    const connection = await createConnection({ ...connectionOptions(url), stream, trace: false });
    // A lost connection also fails the running or the next query, which handles it.
    connection.on('error', () => undefined);
    keepAlive(connection);
    socket?.once('close', () => signal?.removeEventListener('abort', cut));
    // The server's defaults may differ, and a partially read journal would make statements run again.
    await connection.query('SET SESSION autocommit = 1, sql_select_limit = ?', [noLimit]);
    return { connection, database: await ownNameOf(connection, database), cut };
  } catch (error) {
    signal?.removeEventListener('abort', cut);
    cut();
    const what = isRefusal(error) ? 'refuses this account' : "can't be reached";
    throw new OperationError(`the database ${redacted(url)} ${what}: ${reasonOf(error)}`, { cause: error });
  }
}

/**
 * Returns the server's spelling of the name. With lower_case_table_names it differs from the URL's, and locks and
 * listings use it.
 */
async function ownNameOf(connection: Connection, database: string): Promise<string> {
  if (database === database.toLowerCase()) return database;
  const [[found]] = await connection.query<RowDataPacket[]>('SELECT DATABASE() AS name');
  return String(found?.['name']);
}

/** Closes the connection, gracefully if that is still possible. */
export async function disconnect({ connection, cut }: DatabaseTarget): Promise<void> {
  const answered = new AbortController();
  const patience = sleep(closeTimeoutMs, answered.signal);
  // This fails if the connection is already lost, which is fine.
  await Promise.race([connection.end().catch(() => undefined), patience]);
  answered.abort();
  cut();
}

/** Kills the connection's running statement, so that it does not continue without its migrator. */
export async function stopStatement(url: string, { connection, cut }: DatabaseTarget): Promise<void> {
  setTimeout(cut, stopTimeoutMs).unref();
  try {
    const other = await connect(url, AbortSignal.timeout(stopTimeoutMs));
    try {
      // A killed commit stops waiting for the replica's acknowledgement, and so do the others in its group. So a commit
      // is never killed.
      const [committing] = await other.connection.query<RowDataPacket[]>(
        `SELECT 1 FROM information_schema.PROCESSLIST
         WHERE ID = ${connection.threadId} AND (STATE = 'Commit' OR STATE LIKE 'Waiting for semi-sync%')`,
      );
      if (committing.length > 0) cut();
      else await other.connection.query(`KILL QUERY ${connection.threadId}`);
    } finally {
      await disconnect(other);
    }
  } catch {
    // The server is gone or refuses, so all that is left is to cut the connection.
    cut();
  }
}

/** Returns the message of a server or socket error. It is never empty. */
export function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const code = errorCode(error);
  return error.message === '' ? (code ?? error.name) : error.message;
}

/** The variables that migrations set most often. They are always saved, whatever their values. */
const sessionVariables = [
  'sql_mode',
  'foreign_key_checks',
  'unique_checks',
  'check_constraint_checks',
  'time_zone',
  'default_storage_engine',
  'alter_algorithm',
  'sql_safe_updates',
  'group_concat_max_len',
  'character_set_client',
  'character_set_results',
  'collation_connection',
  'innodb_lock_wait_timeout',
] as const;

export type SqlSessionSettings = Readonly<Record<string, string | number>>;

/**
 * Reads a fresh connection's settings, and adds the migrator's own:
 * - A schema change gives up if it cannot get its metadata lock within a second, because every later query queues
 *   behind it.
 * - No server limit kills a long statement.
 * - A migrator whose machine has vanished does not keep the lock for hours.
 */
export async function readSession(connection: Connection): Promise<SqlSessionSettings> {
  const names = sessionVariables.map((name) => `@@SESSION.${name} AS ${name}`);
  const [rows] = await connection.query<RowDataPacket[]>(`SELECT ${names.join(', ')}`);
  const read: Readonly<Record<string, string | number>> = rows[0] ?? {};
  return {
    ...(await readNonDefault(connection, 'session')),
    ...read,
    autocommit: 1,
    completion_type: 0,
    lock_wait_timeout: 1,
    max_statement_time: 0,
    sql_select_limit: noLimit,
    wait_timeout: idleTimeoutSeconds,
  };
}

/** Applies `settings` to the connection, overriding whatever a migration has set. */
export async function restoreSession(connection: Connection, settings: SqlSessionSettings): Promise<void> {
  const assignments = Object.keys(settings).map((name) => `SESSION ${name} = ?`);
  await connection.query(`SET ${assignments.join(', ')}`, Object.values(settings));
}
