/**
 * Writes numbers into the application's database, one after the other, in a schema of its own, and remembers which of them
 * the server has acknowledged. What it acknowledged has to be there afterwards, whatever has died.
 */
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { OperationError } from '../base/errors.ts';
import { sleep } from '../base/sleep.ts';
import { DRILL_SCHEMA } from '../database/accounts.ts';
import { connectionOptions } from '../database/connection-url.ts';
import { errorNumber } from '../database/server-error.ts';
import { Interrupted } from '../load/interrupted.ts';
import { leaveDatabase } from '../database/leave-database.ts';
import { NO_SUCH_TABLE } from './old-version.ts';
import {
  requireFreeSchema,
  unlessInterrupted,
  untilAcknowledged,
  WRITE_PAUSE,
  WRITES_TIMEOUT,
  type Writes,
} from './writes.ts';

const TABLE = `${DRILL_SCHEMA}.written`;
/** Before a new connection is tried; ms. */
const CONNECT_PAUSE = 100;
/** A server that stands still, and a proxy that waits for one, say nothing; ms. */
const ANSWER_TIMEOUT = 3_000;
/** Of a statement that makes, reads or removes the whole table; ms. */
const TABLE_TIMEOUT = 15_000;
/** The server knows the table, and InnoDB has lost it. */
const NOT_IN_ENGINE = 1932;

export class NumberedWrites implements Writes {
  readonly #url: string;
  readonly #acknowledged: number[] = [];
  readonly #over = new AbortController();
  readonly #patience: number;
  #tried = 0;
  #staysAway = false;
  #done: Promise<void> | undefined;

  /**
   * @param url of an account that may make the schema
   * @param patience how long the database may stay away; ms
   */
  constructor(url: string, patience = WRITES_TIMEOUT) {
    requireFreeSchema(url);
    this.#url = url;
    this.#patience = patience;
  }

  get count(): number {
    return this.#acknowledged.length;
  }

  async start(signal?: AbortSignal): Promise<void> {
    await this.#ask(async (sql) => {
      await rowsOf(sql, `CREATE OR REPLACE DATABASE ${DRILL_SCHEMA}`);
      await rowsOf(sql, `CREATE TABLE ${TABLE} (number INT PRIMARY KEY) ENGINE = InnoDB`);
    }, signal);
    this.#done = this.#write();
  }

  async next(signal: AbortSignal): Promise<boolean> {
    const from = this.#tried;
    return untilAcknowledged(() => (this.#acknowledged.at(-1) ?? 0) > from, signal);
  }

  async lost(signal?: AbortSignal): Promise<readonly number[]> {
    this.#over.abort();
    await this.#done;
    return missing(this.#acknowledged, await this.#ask(numbersIn, signal));
  }

  async end(signal?: AbortSignal): Promise<void> {
    this.#over.abort();
    await this.#done;
    const drop = (sql: Connection): Promise<unknown> =>
      rowsOf(sql, `DROP DATABASE IF EXISTS ${DRILL_SCHEMA}`);
    // Nobody waits for the database a second time, or after Ctrl-C.
    await (this.#staysAway || signal?.aborted === true ? this.#once(drop) : this.#ask(drop, signal));
  }

  async #write(): Promise<void> {
    let sql: Connection | undefined;
    while (!this.#over.signal.aborted) {
      const number = (this.#tried += 1);
      try {
        sql ??= await this.#connect();
        await sql.query({ sql: `INSERT INTO ${TABLE} VALUES (?)`, timeout: ANSWER_TIMEOUT }, [number]);
        this.#acknowledged.push(number);
        await sleep(WRITE_PAUSE);
      } catch {
        // It may have been written or not: only what was acknowledged counts.
        sql?.destroy();
        sql = undefined;
        await sleep(CONNECT_PAUSE);
      }
    }
    await leaveDatabase(sql);
  }

  async #connect(): Promise<Connection> {
    const sql = await createConnection({ ...connectionOptions(this.#url), connectTimeout: ANSWER_TIMEOUT });
    // Its end is seen by whoever asks next.
    sql.on('error', () => undefined);
    return sql;
  }

  /** The server may just be coming back. @throws Interrupted */
  async #ask<Result>(work: (sql: Connection) => Promise<Result>, signal?: AbortSignal): Promise<Result> {
    const limit = AbortSignal.timeout(this.#patience);
    for (;;) {
      try {
        return await this.#once(work, signal);
      } catch (cause) {
        if (signal?.aborted === true) throw new Interrupted();
        this.#staysAway = limit.aborted;
        if (limit.aborted) throw new OperationError('the database does not answer the drill', { cause });
        await sleep(CONNECT_PAUSE);
      }
    }
  }

  async #once<Result>(work: (sql: Connection) => Promise<Result>, signal?: AbortSignal): Promise<Result> {
    const sql = await this.#connect();
    try {
      return await unlessInterrupted(work(sql), signal);
    } finally {
      await leaveDatabase(sql);
    }
  }
}

async function rowsOf(sql: Connection, statement: string): Promise<RowDataPacket[]> {
  return (await sql.query<RowDataPacket[]>({ sql: statement, timeout: TABLE_TIMEOUT }))[0];
}

/** With the table all of them are lost. */
async function numbersIn(sql: Connection): Promise<ReadonlySet<number>> {
  try {
    return new Set((await rowsOf(sql, `SELECT number FROM ${TABLE}`)).map((row) => Number(row['number'])));
  } catch (error) {
    const number = errorNumber(error);
    if (number === NO_SUCH_TABLE || number === NOT_IN_ENGINE) return new Set();
    throw error;
  }
}

/** What was acknowledged and is not there. Pure. */
export function missing(acknowledged: readonly number[], found: ReadonlySet<number>): readonly number[] {
  return acknowledged.filter((number) => !found.has(number));
}
