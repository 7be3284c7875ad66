/** A sequencer's connection. It writes through only one. */
import type { Socket } from 'node:net';
import { createConnection, type Connection, type ResultSetHeader, type RowDataPacket } from 'mysql2/promise';
import { errorCode, OperationError } from '@holdfast/base';
import { connectionOptions } from '@holdfast/mariadb';
import { isWithoutGalera, SYNCED_READS } from '../galera-reads.ts';

/** After this many ms the connection counts as lost, and the statement's outcome is unknown. */
const STATEMENT_TIMEOUT = 10_000;

/** The error for a locked row when the lock timeout is 0. */
const LOCKED = 'ER_LOCK_WAIT_TIMEOUT';
const DUPLICATE = 'ER_DUP_ENTRY';
const DEADLOCK = 'ER_LOCK_DEADLOCK';

/**
 * A batch waits only for another sequencer's transaction, so that an application's open transaction cannot block the
 * log.
 */
const SETTINGS = [
  'SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ',
  // `text` relies on backslashes having no special meaning.
  "SET SESSION sql_mode = 'STRICT_ALL_TABLES,NO_BACKSLASH_ESCAPES'",
  // The idle timeout (in seconds) releases the lock of a sequencer that freezes during a batch.
  'SET SESSION autocommit = 1, innodb_lock_wait_timeout = 0, unique_checks = 1, idle_transaction_timeout = 5',
];

export type Row = Readonly<Record<string, unknown>>;

/** Runs statements in order on one connection. */
export interface Statements {
  /**
   * Runs several statements in one round trip, up to the first failure. Returns the rows or the affected-row count of
   * each.
   */
  all(statements: readonly string[]): Promise<readonly (readonly Row[] | number)[]>;
  rows(sql: string): Promise<readonly Row[]>;
  /** Returns the number of affected rows. */
  change(sql: string): Promise<number>;
}

export class LedgerSession implements Statements {
  readonly connection: Connection;

  private constructor(connection: Connection) {
    this.connection = connection;
  }

  /** @param more statements that change further settings of the session */
  static async open(url: string, more: readonly string[] = []): Promise<LedgerSession> {
    const connection = await createConnection({
      ...connectionOptions(url),
      enableKeepAlive: true,
      trace: false,
      multipleStatements: true,
      // The statements already contain their values, and scanning them for placeholders would be the slowest step.
      queryFormat: (sql) => sql,
    });
    // A lost connection also fails the statement that is running, or the next one.
    connection.on('error', () => undefined);
    const session = new LedgerSession(connection);
    for (const setting of [...SETTINGS, ...more]) await session.change(setting);
    await session.change(SYNCED_READS).catch((error: unknown) => {
      if (!isWithoutGalera(error)) throw error;
    });
    return session;
  }

  async rows(sql: string, timeout: number = STATEMENT_TIMEOUT): Promise<readonly Row[]> {
    const [rows] = await this.connection.query<RowDataPacket[]>({ sql, timeout });
    return rows;
  }

  async change(sql: string): Promise<number> {
    const [{ affectedRows }] = await this.connection.query<ResultSetHeader>({
      sql,
      timeout: STATEMENT_TIMEOUT,
    });
    return affectedRows;
  }

  async all(statements: readonly string[]): Promise<(readonly Row[] | number)[]> {
    const sql = statements.join(';\n');
    const [results] = await this.connection.query<RowDataPacket[][] | ResultSetHeader[]>({
      sql,
      timeout: STATEMENT_TIMEOUT,
    });
    return results.map((result) => (Array.isArray(result) ? result : result.affectedRows));
  }

  /** Closes the connection immediately, which rolls back any open transaction. */
  close(): void {
    this.connection.destroy();
  }

  /** Unlike `close`, this does not leave the socket open, and the process alive, until a running statement has ended. */
  cut(): void {
    this.close();
    (this.connection as unknown as { connection: { stream: Socket } }).connection.stream.destroy();
  }
}

export function isLocked(error: unknown): boolean {
  return errorCode(error) === LOCKED;
}

/**
 * Whether a batch lost a race, to a duplicate key or to another Galera node. Nothing was written, so it can be retried.
 */
export function hasLostRace(error: unknown): boolean {
  const code = errorCode(error);
  return code === DUPLICATE || code === DEADLOCK;
}

/**
 * Whether the server rejected the statement and the connection is intact. After any other error the outcome is unknown.
 */
export function isRefusal(error: unknown): boolean {
  if (!(error instanceof Error) || !('errno' in error) || !('fatal' in error || 'sqlState' in error))
    return false;
  return !('fatal' in error && error.fatal === true) && 'sqlState' in error;
}

/** Formats hex digits as a binary SQL literal. */
export function bytes(hex: string): string {
  return `x'${hex}'`;
}

/** Formats a string as an SQL literal. With NO_BACKSLASH_ESCAPES, only quotes need escaping. */
export function text(value: string): string {
  return `'${value.replaceAll("'", "''")}'`;
}

/** Checks that a binary column's value is a Buffer. */
export function bufferOf(value: unknown): Buffer {
  if (Buffer.isBuffer(value)) return value;
  throw new OperationError('a binary column of the ledger has a value of another type');
}
