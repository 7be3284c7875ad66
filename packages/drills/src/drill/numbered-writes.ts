/**
 * Inserts consecutive numbers into a schema of its own in the application's database, and remembers which ones the
 * server has acknowledged. Those must all be there afterwards, whatever has crashed.
 */
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { OperationError, sleep } from '@holdfast/base';
import { closeConnection, connectionOptions, errorNumber } from '@holdfast/mariadb';
import { DRILL_SCHEMA } from '@holdfast/mariadb/accounts';
import { Interrupted } from '../load/interrupted.ts';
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
/** The pause before reconnecting, in ms. */
const CONNECT_PAUSE = 100;
/** A frozen server, or a proxy that waits for one, sends no error, so every write has this timeout, in ms. */
const WRITE_TIMEOUT = 3_000;
/** The timeout of a statement that creates, reads or drops the whole table, in ms. */
const TABLE_TIMEOUT = 15_000;
/** This error means that the server knows the table but InnoDB has lost it. */
const NOT_IN_ENGINE = 1932;

export class NumberedWrites implements Writes {
  readonly #url: string;
  readonly #acknowledged: number[] = [];
  readonly #over = new AbortController();
  readonly #patience: number;
  readonly #proxyUrl: string | undefined;
  failed = 0;
  #tried = 0;
  #staysAway = false;
  #done: Promise<void> | undefined;

  /**
   * @param url the URL of an account that may create the schema
   * @param patience how long the database may be unavailable, in ms
   * @param proxyUrl the URL at the services' SQL proxy, which then gets the inserts
   */
  constructor(url: string, patience = WRITES_TIMEOUT, proxyUrl?: string) {
    requireFreeSchema(url);
    this.#url = url;
    this.#patience = patience;
    this.#proxyUrl = proxyUrl;
  }

  get isProxied(): boolean {
    return this.#proxyUrl !== undefined;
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
    // There is only one attempt after Ctrl-C, or if the database has already timed out once.
    await (this.#staysAway || signal?.aborted === true ? this.#once(drop) : this.#ask(drop, signal));
  }

  async #write(): Promise<void> {
    // The SQL proxy ends a wait by itself, and a shorter timeout would count its pause as a failure.
    const timeout = this.isProxied ? this.#patience : WRITE_TIMEOUT;
    let sql: Connection | undefined;
    while (!this.#over.signal.aborted) {
      const number = (this.#tried += 1);
      try {
        sql ??= await this.#connect(this.#proxyUrl, timeout);
        await sql.query({ sql: `INSERT INTO ${TABLE} VALUES (?)`, timeout }, [number]);
        this.#acknowledged.push(number);
        await sleep(WRITE_PAUSE);
      } catch {
        // The row may or may not have been written. Only acknowledged writes must be there.
        this.failed += 1;
        sql?.destroy();
        sql = undefined;
        await sleep(CONNECT_PAUSE);
      }
    }
    await closeConnection(sql);
  }

  async #connect(url = this.#url, connectTimeout = WRITE_TIMEOUT): Promise<Connection> {
    const sql = await createConnection({ ...connectionOptions(url), connectTimeout });
    // A lost connection is reported by the next query.
    sql.on('error', () => undefined);
    return sql;
  }

  /**
   * Runs `work` with retries, because the server may still be recovering.
   * @throws Interrupted
   */
  async #ask<Result>(work: (sql: Connection) => Promise<Result>, signal?: AbortSignal): Promise<Result> {
    const limit = AbortSignal.timeout(this.#patience);
    for (;;) {
      try {
        return await this.#once(work, signal);
      } catch (cause) {
        if (signal?.aborted === true) throw new Interrupted();
        this.#staysAway = limit.aborted;
        if (limit.aborted) throw new OperationError('the database does not respond to the drill', { cause });
        await sleep(CONNECT_PAUSE);
      }
    }
  }

  async #once<Result>(work: (sql: Connection) => Promise<Result>, signal?: AbortSignal): Promise<Result> {
    const sql = await this.#connect();
    try {
      return await unlessInterrupted(work(sql), signal);
    } finally {
      await closeConnection(sql);
    }
  }
}

async function rowsOf(sql: Connection, statement: string): Promise<RowDataPacket[]> {
  return (await sql.query<RowDataPacket[]>({ sql: statement, timeout: TABLE_TIMEOUT }))[0];
}

/** If the table is gone, all numbers are lost. */
async function numbersIn(sql: Connection): Promise<ReadonlySet<number>> {
  try {
    return new Set((await rowsOf(sql, `SELECT number FROM ${TABLE}`)).map((row) => Number(row['number'])));
  } catch (error) {
    const number = errorNumber(error);
    if (number === NO_SUCH_TABLE || number === NOT_IN_ENGINE) return new Set();
    throw error;
  }
}

/** Returns the acknowledged numbers that were not found. Pure. */
export function missing(acknowledged: readonly number[], found: ReadonlySet<number>): readonly number[] {
  return acknowledged.filter((number) => !found.has(number));
}
