/** The one connection by which a sequencer writes. */
import { createConnection, type Connection, type ResultSetHeader, type RowDataPacket } from 'mysql2/promise';
import { errorCode, OperationError } from '../../base/errors.ts';
import { connectionOptions } from '../../database/connection-url.ts';
import { isWithoutGalera, SYNCED_READS } from '../galera-reads.ts';

/** After so long the server counts as lost, whatever has become of the statement; ms. */
const STATEMENT_TIMEOUT = 10_000;

/** What the server says when a row that somebody else has locked is not waited for. */
const LOCKED = 'ER_LOCK_WAIT_TIMEOUT';
const DUPLICATE = 'ER_DUP_ENTRY';
const DEADLOCK = 'ER_LOCK_DEADLOCK';

/**
 * A batch waits for nobody's transaction but that of another sequencer: an application that keeps one open must not hold up the
 * log.
 */
const SETTINGS = [
  'SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ',
  // `text` relies on it that a backslash is a character as any other.
  "SET SESSION sql_mode = 'STRICT_ALL_TABLES,NO_BACKSLASH_ESCAPES'",
  // A sequencer that is frozen in the middle of a batch must not hold its lock for ever; s.
  'SET SESSION autocommit = 1, innodb_lock_wait_timeout = 0, unique_checks = 1, idle_transaction_timeout = 5',
];

export type Row = Readonly<Record<string, unknown>>;

/** Carries statements out, one after the other, on one connection. */
export interface Statements {
  /** Several in one round trip; none after the first that fails. @returns rows, or how many rows it was about, of each */
  all(statements: readonly string[]): Promise<readonly (readonly Row[] | number)[]>;
  rows(sql: string): Promise<readonly Row[]>;
  /** @returns how many rows the statement was about */
  change(sql: string): Promise<number>;
}

export class LedgerSession implements Statements {
  readonly connection: Connection;

  private constructor(connection: Connection) {
    this.connection = connection;
  }

  static async open(url: string): Promise<LedgerSession> {
    const connection = await createConnection({
      ...connectionOptions(url),
      enableKeepAlive: true,
      trace: false,
      multipleStatements: true,
      // Values are in the statements already: looking for places for them would take longer than the rest.
      queryFormat: (sql) => sql,
    });
    // A lost connection also fails the statement that is running, or the next one.
    connection.on('error', () => undefined);
    const session = new LedgerSession(connection);
    for (const setting of SETTINGS) await session.change(setting);
    await session.change(SYNCED_READS).catch((error: unknown) => {
      if (!isWithoutGalera(error)) throw error;
    });
    return session;
  }

  async rows(sql: string): Promise<readonly Row[]> {
    const [rows] = await this.connection.query<RowDataPacket[]>({ sql, timeout: STATEMENT_TIMEOUT });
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

  /** Ends it at once; what it has not committed is rolled back. */
  close(): void {
    this.connection.destroy();
  }
}

export function isLocked(error: unknown): boolean {
  return errorCode(error) === LOCKED;
}

/** Nothing was written, and another try finds what was in the way: a key that is there, or on Galera a faster node. */
export function isOvertaken(error: unknown): boolean {
  const code = errorCode(error);
  return code === DUPLICATE || code === DEADLOCK;
}

/** A refusal that leaves the connection as it is. Whatever else fails: nobody knows what has become of the statement. */
export function isRefusal(error: unknown): boolean {
  if (!(error instanceof Error) || !('errno' in error) || !('fatal' in error || 'sqlState' in error))
    return false;
  return !('fatal' in error && error.fatal === true) && 'sqlState' in error;
}

/** Bytes in hex as a value in a statement. */
export function bytes(hex: string): string {
  return `x'${hex}'`;
}

/** A text as a value in a statement: only a quote could end it, and is doubled. */
export function text(value: string): string {
  return `'${value.replaceAll("'", "''")}'`;
}

/** A column as what the table says it is. */
export function bufferOf(value: unknown): Buffer {
  if (Buffer.isBuffer(value)) return value;
  throw new OperationError('the ledger has found a column that holds no bytes');
}
