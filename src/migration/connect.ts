/**
 * The one connection of a migrator or of a look at its journal. It is made for statements that may take
 * hours: nothing but the caller's signal bounds them.
 */

import { connect as openSocket, type Socket } from 'node:net';
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { errorCode, OperationError, UserError } from '../base/errors.ts';
import { sleep } from '../base/sleep.ts';
import { connectionOptions, parseConnectionUrl, redacted } from '../database/connection-url.ts';
import { isRefusal } from '../database/probe.ts';
import { keepAlive } from './keep-alive.ts';
import { readUnusual } from './server-variables.ts';

/** A connection and the database that its URL names. */
export interface Target {
  readonly connection: Connection;
  readonly database: string;
  /** Ends it at once, also when the server has vanished without a word: what is running rejects. */
  readonly cut: () => void;
}

/** How long to wait for a killed statement to end, and for the server's goodbye, in ms. */
const stopTimeoutMs = 5_000;
const goodbyeMs = 1_000;

/** After this silence the server is asked by TCP whether it is still there, in ms. */
const keepAliveMs = 30_000;

/** As a number of rows. */
const noLimit = Number.MAX_SAFE_INTEGER;

/** The server ends the connection of a migrator that has no statement running for so long, in s. */
const vanishedSeconds = 30;

/**
 * Connects; `signal` cuts the connection, whatever it does then. Throws `UserError` for a URL without a database, `OperationError` when the server is not there
 * or refuses. The caller ends the connection with `disconnect`.
 */
export async function connect(url: string, signal?: AbortSignal): Promise<Target> {
  const { database, host, port } = parseConnectionUrl(url);
  if (database === undefined) {
    throw new UserError(
      `the database URL ${redacted(url)} names no database: write it behind the last slash`,
    );
  }
  signal?.throwIfAborted();
  // A socket of our own: the library's way to end one waits for the other side.
  let socket: Socket | undefined;
  const stream = (): Socket =>
    (socket = openSocket({ host, port, keepAlive: true, keepAliveInitialDelay: keepAliveMs, noDelay: true }));
  const cut = (): void => void socket?.destroy();
  signal?.addEventListener('abort', cut, { once: true });
  try {
    const connection = await createConnection({ ...connectionOptions(url), stream });
    // A lost connection also fails the query that is running, or the next one; there it is handled.
    connection.on('error', () => undefined);
    keepAlive(connection);
    socket?.once('close', () => signal?.removeEventListener('abort', cut));
    // A server may begin every connection otherwise, and a journal that is read in part would be run again.
    await connection.query('SET SESSION autocommit = 1, sql_select_limit = ?', [noLimit]);
    return { connection, database: await ownNameOf(connection, database), cut };
  } catch (error) {
    signal?.removeEventListener('abort', cut);
    cut();
    const what = isRefusal(error) ? 'refuses this account' : "can't be reached";
    throw new OperationError(`the database ${redacted(url)} ${what}: ${reasonOf(error)}`, { cause: error });
  }
}

/** A server with lower_case_table_names has other letters than the URL, and its locks and lists go by those. */
async function ownNameOf(connection: Connection, database: string): Promise<string> {
  if (database === database.toLowerCase()) return database;
  const [[found]] = await connection.query<RowDataPacket[]>('SELECT DATABASE() AS name');
  return String(found?.['name']);
}

/** Ends the connection in an orderly way where that is still possible. */
export async function disconnect({ connection, cut }: Target): Promise<void> {
  const answered = new AbortController();
  const patience = sleep(goodbyeMs, answered.signal);
  // It fails when the connection is lost: then there is nothing to end.
  await Promise.race([connection.end().catch(() => undefined), patience]);
  answered.abort();
  cut();
}

/** Ends the statement that runs on the connection, so that it doesn't go on without its migrator. */
export async function stopStatement(url: string, { connection, cut }: Target): Promise<void> {
  setTimeout(cut, stopTimeoutMs).unref();
  try {
    const other = await connect(url, AbortSignal.timeout(stopTimeoutMs));
    try {
      // A commit that is killed waits for no replica any more, and neither do those of others in its group.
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
    // The server is gone or refuses: then only leaving is left.
    cut();
  }
}

/** What a server or a socket says, never empty. */
export function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const code = errorCode(error);
  return error.message === '' ? (code ?? error.name) : error.message;
}

/** What migrations set most, and needs to be known whatever it is. */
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

export type SessionSettings = Readonly<Record<string, string | number>>;

/**
 * Reads what a fresh connection has. In addition a schema change that can't get its lock within a second
 * gives up, because every query that comes after it has to wait behind it; no limit of the server ends a
 * statement that takes long; and a migrator that has vanished without a word, with its machine, does not
 * keep the lock for hours.
 */
export async function readSession(connection: Connection): Promise<SessionSettings> {
  const names = sessionVariables.map((name) => `@@SESSION.${name} AS ${name}`);
  const [rows] = await connection.query<RowDataPacket[]>(`SELECT ${names.join(', ')}`);
  const read: Readonly<Record<string, string | number>> = rows[0] ?? {};
  return {
    ...(await readUnusual(connection, 'session')),
    ...read,
    autocommit: 1,
    completion_type: 0,
    lock_wait_timeout: 1,
    max_statement_time: 0,
    sql_select_limit: noLimit,
    wait_timeout: vanishedSeconds,
  };
}

/** Sets the connection to `settings`, whatever a migration has set. */
export async function restoreSession(connection: Connection, settings: SessionSettings): Promise<void> {
  const assignments = Object.keys(settings).map((name) => `SESSION ${name} = ?`);
  await connection.query(`SET ${assignments.join(', ')}`, Object.values(settings));
}
