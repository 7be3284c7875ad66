/**
 * Turns a server's general log on temporarily, and restores it afterwards. A separate table replaces mysql.general_log,
 * is emptied as it is read, and is dropped at the end. The original table is set aside meanwhile.
 *
 * A second connection waits inside the server for a lock that the first one holds. When the first releases it,
 * disconnects or takes too long, the server itself restores everything. If the server is killed, the next recording
 * restores the leftovers first.
 */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import { OperationError, sleep, sleepOrThrow, UserError } from '@holdfast/base';
import { errorNumber } from '@holdfast/mariadb';
import { connect, disconnect, reasonOf, type DatabaseTarget } from '../connection/connect.ts';
import type { LogEntry, ServerThread } from './log-follower.ts';

export interface LogOptions {
  /** The database's URL (see connection-url.ts). Its account needs the privileges in `neededPrivileges`. */
  readonly url: string;
  /** After this many seconds the server restores everything, whatever happens. */
  readonly limitSeconds: number;
  readonly signal: AbortSignal;
}

/** The privileges that the recording account needs. */
export const neededPrivileges: readonly string[] = [
  'SUPER, PROCESS ON *.*',
  'SELECT, INSERT, CREATE, ALTER, DROP ON mysql.*',
];

const lock = 'holdfast_recording';
/** This table marks a recording in progress, and holds the setting to restore. */
const marker = 'mysql.holdfast_recording';
const log = 'mysql.general_log';
const keptLog = 'mysql.holdfast_log_kept';
const nextLog = 'mysql.holdfast_log_next';
const readLog = 'mysql.holdfast_log_read';

/**
 * The SQL that restores everything. It can be interrupted anywhere and rerun, and drops the marker last. A log table
 * always exists, unless the server was killed during the rename.
 */
const restoreSql = `
  SET GLOBAL general_log = OFF;
  SELECT log_output INTO @holdfast_log_output FROM ${marker} LIMIT 1;
  SET GLOBAL log_output = @holdfast_log_output;
  DROP TABLE IF EXISTS ${readLog}, ${nextLog};
  IF ${isThere('holdfast_log_kept')} THEN
    IF ${isThere('general_log')} THEN
      RENAME TABLE ${log} TO ${readLog}, ${keptLog} TO ${log};
      DROP TABLE ${readLog};
    ELSE
      RENAME TABLE ${keptLog} TO ${log};
    END IF;
  END IF;
  DROP TABLE ${marker};`;

function isThere(table: string): string {
  return `EXISTS (SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'mysql' AND TABLE_NAME = '${table}')`;
}

/** How long to wait for the cleanup after a recorder that has just died, in seconds. */
const lockPatienceSeconds = 2;
const pollMs = 20;
/** How long the server may take to restore everything, in ms. */
const restoreTimeoutMs = 30_000;

/** Errors for a missing privilege. See https://mariadb.com/kb/en/mariadb-error-codes/. */
const denials = new Set([1044, 1045, 1142, 1227]);

/** The general log while it is turned on for a recording. */
export class ServerLog {
  readonly #target: DatabaseTarget;
  readonly #guard: DatabaseTarget;
  /** Resolves when everything is restored. */
  readonly #restored: Promise<void>;
  #ended = false;

  private constructor(target: DatabaseTarget, guard: DatabaseTarget, restored: Promise<void>) {
    this.#target = target;
    this.#guard = guard;
    this.#restored = restored;
    // `restore` handles a rejection.
    const end = (): void => {
      this.#ended = true;
    };
    restored.then(end, end);
  }

  /**
   * Turns the log on.
   * @returns a message about an earlier recording's leftovers, if there were any
   * @throws UserError if another recording is running, the log is already on, or a privilege is missing
   */
  static async open(options: LogOptions): Promise<{ readonly log: ServerLog; readonly leftover?: string }> {
    const target = await connect(options.url);
    try {
      const leftover = await takeRecordingLock(target.connection);
      const opened = await ServerLog.#switchOn(target, options);
      return { log: opened, ...(leftover === undefined ? {} : { leftover }) };
    } catch (error) {
      await disconnect(target);
      throw explained(error);
    }
  }

  static async #switchOn(
    target: DatabaseTarget,
    { url, limitSeconds, signal }: LogOptions,
  ): Promise<ServerLog> {
    const { connection } = target;
    await requireLogOff(connection);
    signal.throwIfAborted();
    await connection.query(
      `CREATE TABLE ${marker} ENGINE = Aria AS SELECT @@GLOBAL.log_output AS log_output`,
    );
    const guard = await connect(url);
    const restored = guardLog(guard.connection, limitSeconds);
    const opened = new ServerLog(target, guard, restored);
    try {
      await opened.#guardWaits();
      await connection.query(`CREATE TABLE ${nextLog} LIKE ${log}`);
      await connection.query(`RENAME TABLE ${log} TO ${keptLog}, ${nextLog} TO ${log}`);
      await connection.query("SET GLOBAL log_output = 'TABLE'");
      await connection.query('SET GLOBAL general_log = ON');
      return opened;
    } catch (error) {
      await opened.close();
      throw error;
    }
  }

  /** Waits for the guard connection, so that the log is turned on only when something will turn it off. */
  async #guardWaits(): Promise<void> {
    while (!this.#ended) {
      const [rows] = await this.connection.query<RowDataPacket[]>(
        'SELECT STATE AS state FROM information_schema.PROCESSLIST WHERE ID = ?',
        [this.#guard.connection.threadId],
      );
      if (rows[0]?.['state'] === 'User lock') return;
      await sleep(pollMs);
    }
    throw new OperationError('the connection that guards the recording is lost');
  }

  /** A connection for other queries, which are not logged. */
  get connection(): Connection {
    return this.#target.connection;
  }

  /** Whether the time limit has passed and the server has restored everything by itself. */
  get isOver(): boolean {
    return this.#ended;
  }

  /** Returns the current connections and their databases. */
  async processes(): Promise<ServerThread[]> {
    const [rows] = await this.connection.query<RowDataPacket[]>(
      'SELECT ID AS thread, DB AS db FROM information_schema.PROCESSLIST WHERE ID <> CONNECTION_ID()',
    );
    return rows.map((row) => ({
      thread: Number(row['thread']),
      database: row['db'] === null ? null : String(row['db']),
    }));
  }

  /** Returns the entries logged since the last call, in order. */
  async take(): Promise<LogEntry[]> {
    const { connection } = this;
    await connection.query(`CREATE TABLE ${nextLog} LIKE ${log}`);
    await connection.query(`RENAME TABLE ${log} TO ${readLog}, ${nextLog} TO ${log}`);
    const [rows] = await connection.query<RowDataPacket[]>(
      `SELECT thread_id AS thread, user_host, command_type AS command, CONVERT(argument USING utf8mb4) AS argument
       FROM ${readLog}`,
    );
    await connection.query(`DROP TABLE ${readLog}`);
    return rows.map((row) => ({
      thread: Number(row['thread']),
      userHost: String(row['user_host']),
      command: String(row['command']),
      argument: String(row['argument'] ?? ''),
    }));
  }

  /**
   * Restores everything, and keeps the connection open.
   * @throws OperationError if that fails
   */
  async restore(): Promise<void> {
    const patience = new AbortController();
    try {
      // A lost connection has already released the lock.
      await this.connection.query('DO RELEASE_LOCK(?)', [lock]).catch(() => undefined);
      const tooLong = sleepOrThrow(restoreTimeoutMs, patience.signal).then(() => {
        throw new Error(`no response for ${restoreTimeoutMs / 1_000} s`);
      });
      await Promise.race([this.#restored, tooLong]);
    } catch {
      // The guard connection was killed, so this connection restores the log.
      await this.#restoreHere();
    } finally {
      patience.abort();
    }
  }

  async #restoreHere(): Promise<void> {
    try {
      await restoreLeftover(this.connection);
    } catch (error) {
      throw new OperationError(
        `the server's general log could not be restored (${reasonOf(error)}): ` +
          'record again, which restores it first, or SET GLOBAL general_log = OFF by hand',
        { cause: error },
      );
    }
  }

  /** Restores everything if necessary, and disconnects. */
  async close(): Promise<void> {
    try {
      await this.restore();
    } finally {
      await disconnect(this.#target);
      await disconnect(this.#guard);
    }
  }
}

/**
 * Takes the recording lock.
 * @returns a message if it restored an earlier recording's leftovers
 */
async function takeRecordingLock(connection: Connection): Promise<string | undefined> {
  await quiet(connection);
  const [[row = {}]] = await connection.query<RowDataPacket[]>(
    'SELECT GET_LOCK(?, ?) AS got, IS_USED_LOCK(?) AS holder',
    [lock, lockPatienceSeconds, lock],
  );
  const { got, holder } = row as { got?: unknown; holder?: unknown };
  if (got !== 1)
    throw new UserError(
      `another recording is running on this server (connection ${String(holder)}): wait for it to finish`,
    );
  return (await restoreLeftover(connection))
    ? 'an earlier recording was interrupted when the server stopped: its leftovers have been cleaned up'
    : undefined;
}

/** @returns whether there was anything to restore */
async function restoreLeftover(connection: Connection): Promise<boolean> {
  const [found] = await connection.query<RowDataPacket[]>(
    `SELECT 1 FROM DUAL WHERE ${isThere('holdfast_recording')}`,
  );
  if (found.length > 0) await connection.query(`BEGIN NOT ATOMIC ${restoreSql}\nEND`);
  return found.length > 0;
}

/** Keeps this session's statements out of the general log and out of replication. */
async function quiet(connection: Connection): Promise<void> {
  await connection.query(
    'SET SESSION sql_log_off = ON, SESSION sql_log_bin = OFF, SESSION max_statement_time = 0, SESSION lock_wait_timeout = 30',
  );
  const [[row = {}]] = await connection.query<RowDataPacket[]>("SHOW SESSION VARIABLES LIKE 'wsrep_on'");
  if ((row as Record<string, unknown>)['Value'] === 'ON')
    await connection.query('SET SESSION wsrep_on = OFF');
}

async function requireLogOff(connection: Connection): Promise<void> {
  const [[row = {}]] = await connection.query<RowDataPacket[]>('SELECT @@GLOBAL.general_log AS is_on');
  if ((row as Record<string, unknown>)['is_on'] === 0) return;
  throw new UserError(
    "the server's general log is already on, and a recording would interfere with it: SET GLOBAL general_log = OFF, then record",
  );
}

/** Waits inside the server until the recorder releases the lock, and then restores everything. */
async function guardLog(connection: Connection, limitSeconds: number): Promise<void> {
  await quiet(connection);
  await connection.query(
    `BEGIN NOT ATOMIC
  DO GET_LOCK('${lock}', ${Math.ceil(limitSeconds)});${restoreSql}
  DO RELEASE_LOCK('${lock}');
END`,
  );
}

function explained(error: unknown): unknown {
  if (!denials.has(errorNumber(error) ?? 0)) return error;
  const grants = neededPrivileges.map((rights) => `GRANT ${rights} TO …;`).join(' ');
  return new UserError(`recording needs more privileges (${reasonOf(error)}): ${grants}`, { cause: error });
}
