/** Uses the table of the drill's migrations as a version does that knows only its first columns. Nothing may be refused to it. */
import { createConnection, type Connection } from 'mysql2/promise';
import { messageOf } from '../base/errors.ts';
import { sleep } from '../base/sleep.ts';
import { DRILL_SCHEMA } from '../database/accounts.ts';
import { connectionOptions } from '../database/connection-url.ts';
import { errorNumber } from '../database/server-error.ts';
import { leaveDatabase } from '../database/leave-database.ts';
import { WRITE_PAUSE, WRITES_TIMEOUT } from './writes.ts';

const STATEMENTS = [
  `INSERT INTO ${DRILL_SCHEMA}.applied (step) VALUES (0)`,
  `SELECT id, step FROM ${DRILL_SCHEMA}.applied ORDER BY id DESC LIMIT 1`,
];
export const NO_SUCH_TABLE = 1146;
/** "Try again", which Galera says to whoever meets a change of the schema. */
export const DEADLOCK = 1213;

export class OldVersion {
  readonly #url: string;
  readonly #over = new AbortController();
  #hasBegun = false;
  #done: Promise<string[]> | undefined;

  constructor(url: string) {
    this.#url = url;
  }

  /** It begins as soon as the table is there. */
  start(): void {
    this.#done = this.#work().then(
      () => [],
      (error: unknown) => [`the old version was refused: ${messageOf(error)}`],
    );
  }

  /** @returns what has ended it early, as a sentence */
  async end(): Promise<string[]> {
    this.#over.abort();
    return (await this.#done) ?? [];
  }

  async #work(): Promise<void> {
    const sql = await createConnection(connectionOptions(this.#url));
    // Its end is seen by whoever asks next.
    sql.on('error', () => undefined);
    try {
      while (!this.#over.signal.aborted) {
        for (const statement of STATEMENTS) await this.#send(sql, statement);
        await sleep(WRITE_PAUSE);
      }
    } finally {
      await leaveDatabase(sql);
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
