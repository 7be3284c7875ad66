/** A connection to a member's own server over its Unix socket. A query that times out closes it. */
import { createConnection, type Connection } from 'mysql2/promise';
import type { Account } from './accounts.ts';
import { skipCausalReads } from './causal-reads.ts';
import { isFatal } from './server-error.ts';
import { timedQuery } from './timed-query.ts';

export type ServerRow = Readonly<Record<string, string | number | null>>;

/** MariaDB's default. The init file and Holdfast's own sessions are written for it. */
export const SQL_MODE =
  'STRICT_TRANS_TABLES,ERROR_FOR_DIVISION_BY_ZERO,NO_AUTO_CREATE_USER,NO_ENGINE_SUBSTITUTION';

/** Holdfast's sessions keep MariaDB's defaults of the variables that `database.settings` could turn against them. */
export const OWN_SESSION = `SET SESSION sql_mode = '${SQL_MODE}', wait_timeout = 28800, lock_wait_timeout = 86400, idle_transaction_timeout = 0, slow_query_log = 0`;

export class ServerSession {
  readonly #connection: Connection;
  readonly #timeout: number;
  readonly #closing = new AbortController();

  private constructor(connection: Connection, timeout: number) {
    this.#connection = connection;
    this.#timeout = timeout;
  }

  /** @param timeout the timeout of each query, in ms */
  static async open(socketPath: string, account: Account, timeout: number): Promise<ServerSession> {
    const { user, password } = account;
    // With `trace`, the driver captures a stack for every query.
    const connection = await createConnection({
      socketPath,
      user,
      password,
      connectTimeout: timeout,
      trace: false,
    });
    connection.on('error', () => undefined);
    await skipCausalReads(connection, timeout);
    const session = new ServerSession(connection, timeout);
    await session.run(OWN_SESSION).catch((error: unknown) => {
      session.close();
      throw error;
    });
    return session;
  }

  async rows(sql: string, values: readonly (string | number)[] = []): Promise<readonly ServerRow[]> {
    try {
      const closed = this.#closing.signal;
      return await timedQuery(this.#connection, { sql, values, timeout: this.#timeout, closed });
    } catch (error) {
      // The query may still be running, so the connection cannot be reused.
      if (isFatal(error)) this.close();
      throw error;
    }
  }

  async run(...statements: readonly string[]): Promise<void> {
    for (const sql of statements) await this.rows(sql);
  }

  async text(expression: string): Promise<string> {
    const [row] = await this.rows(`SELECT ${expression} AS value`);
    return String(row?.['value'] ?? '');
  }

  /** Calls the listener when the server ends the connection between two queries. */
  onLost(listener: () => void): void {
    this.#connection.once('error', listener);
  }

  /** Like `close`, but the server logs no aborted connection. */
  end(): void {
    void this.#connection
      .end()
      .catch(() => undefined)
      .finally(() => this.close());
  }

  close(): void {
    this.#connection.destroy();
    this.#closing.abort();
  }
}
