/**
 * Uses the table of the drill's migrations like an old version that knows only its first columns. None of its
 * statements may fail.
 */
import { createConnection, type Connection } from 'mysql2/promise';
import { messageOf, sleep } from '@holdfast/base';
import { closeConnection, connectionOptions, errorNumber } from '@holdfast/mariadb';
import { DRILL_SCHEMA } from '@holdfast/mariadb/accounts';
import { WRITE_PAUSE, WRITES_TIMEOUT } from './writes.ts';

const STATEMENTS = [
  `INSERT INTO ${DRILL_SCHEMA}.applied (step) VALUES (0)`,
  `SELECT id, step FROM ${DRILL_SCHEMA}.applied ORDER BY id DESC LIMIT 1`,
];
export const NO_SUCH_TABLE = 1146;
/** Galera returns this retryable error to a statement that collides with a schema change. */
export const DEADLOCK = 1213;

export class OldVersion {
  readonly #url: string;
  readonly #over = new AbortController();
  #hasBegun = false;
  #done: Promise<string[]> | undefined;

  constructor(url: string) {
    this.#url = url;
  }

  /** Its statements count from the moment the table exists. */
  start(): void {
    this.#done = this.#work().then(
      () => [],
      (error: unknown) => [`the old version was refused: ${messageOf(error)}`],
    );
  }

  /** @returns the error that stopped it early, if any */
  async end(): Promise<string[]> {
    this.#over.abort();
    return (await this.#done) ?? [];
  }

  async #work(): Promise<void> {
    const sql = await createConnection(connectionOptions(this.#url));
    // A lost connection is reported by the next query.
    sql.on('error', () => undefined);
    try {
      while (!this.#over.signal.aborted) {
        for (const statement of STATEMENTS) await this.#send(sql, statement);
        await sleep(WRITE_PAUSE);
      }
    } finally {
      await closeConnection(sql);
    }
  }

  async #send(sql: Connection, statement: string): Promise<void> {
    try {
      await sql.query({ sql: statement, timeout: WRITES_TIMEOUT });
      this.#hasBegun = true;
    } catch (error) {
      const number = errorNumber(error);
      const isEarly = number === NO_SUCH_TABLE && !this.#hasBegun;
      if (number !== DEADLOCK && !isEarly) throw error;
    }
  }
}
