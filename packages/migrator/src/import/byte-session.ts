/** Sends and receives byte strings on a connection, whatever character set the dump has chosen for it. */
import type { Connection, QueryOptions, ResultSetHeader, RowDataPacket } from 'mysql2/promise';

/** The number of the character set `binary`, in which the driver writes one byte for each character. */
const BINARY = 63;

export type ByteRow = Readonly<Record<string, string | null | undefined>>;

export class ByteSession {
  readonly #connection: Connection;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  async run(sql: string): Promise<Partial<ResultSetHeader>> {
    return this.#query<ResultSetHeader>({ sql });
  }

  async rows(sql: string): Promise<ByteRow[]> {
    return this.#query<RowDataPacket[]>({
      sql,
      typeCast: (field) => field.buffer()?.toString('latin1') ?? null,
    });
  }

  /** Returns the first column of each row. */
  async column(sql: string): Promise<string[]> {
    return (await this.rows(sql)).map((row) => Object.values(row)[0] ?? '');
  }

  /** The driver follows SET NAMES and would convert the statement, so its encoding is chosen for each one. */
  async #query<Result extends ResultSetHeader | RowDataPacket[]>(options: QueryOptions): Promise<Result> {
    const { config } = this.#connection;
    const before = config.charsetNumber ?? BINARY;
    config.charsetNumber = BINARY;
    try {
      return (await this.#connection.query<Result>(options))[0];
    } finally {
      config.charsetNumber = before;
    }
  }
}

/**
 * Undoes what a dump or a definition has set. The switch waits a minute for the application's transactions, and a client
 * that has vanished loses the migration lock after as long.
 */
export const OWN_SETTINGS =
  'SET NAMES utf8mb4, autocommit = 1, sql_mode = NO_ENGINE_SUBSTITUTION, time_zone = DEFAULT, foreign_key_checks = 0, ' +
  'sql_quote_show_create = 1, max_statement_time = 0, lock_wait_timeout = 60, wait_timeout = 60';
