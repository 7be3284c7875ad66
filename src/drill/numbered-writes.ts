/**
 * Writes numbers into the application's database, one after the other, in a schema of its own, and remembers which of them
 * the server has acknowledged. What it acknowledged has to be there afterwards, whatever has died.
 */
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { setTimeout as sleep } from 'node:timers/promises';
import { OperationError } from '../app/failure.ts';
import { DRILL_SCHEMA } from '../database/accounts.ts';
import { connectionOptions } from '../database/connection-url.ts';
import { leaveDatabase } from '../database/leave-database.ts';
import { requireFreeSchema, untilAcknowledged, WRITE_PAUSE, WRITES_TIMEOUT, type Writes } from './writes.ts';

const TABLE = `${DRILL_SCHEMA}.written`;
/** Before a new connection is tried; ms. */
const CONNECT_PAUSE = 100;
/** A server that stands still, and a proxy that waits for one, say nothing; ms. */
const ANSWER_TIMEOUT = 3_000;

export class NumberedWrites implements Writes {
  readonly #url: string;
  readonly #acknowledged: number[] = [];
  readonly #over = new AbortController();
  #tried = 0;
  #done: Promise<void> | undefined;

  /** @param url of an account that may make the schema */
  constructor(url: string) {
    requireFreeSchema(url);
    this.#url = url;
  }

  get count(): number {
    return this.#acknowledged.length;
  }

  async start(): Promise<void> {
    await this.#ask(async (sql) => {
      await sql.query(`CREATE OR REPLACE DATABASE ${DRILL_SCHEMA}`);
      await sql.query(`CREATE TABLE ${TABLE} (number INT PRIMARY KEY) ENGINE = InnoDB`);
    });
    this.#done = this.#write();
  }

  async next(signal: AbortSignal): Promise<boolean> {
    const from = this.#tried;
    return untilAcknowledged(() => (this.#acknowledged.at(-1) ?? 0) > from, signal);
  }

  async lost(): Promise<readonly number[]> {
    this.#over.abort();
    await this.#done;
    const found = new Set<number>();
    await this.#ask(async (sql) => {
      const [rows] = await sql.query<RowDataPacket[]>(`SELECT number FROM ${TABLE}`);
      for (const row of rows) found.add(Number(row['number']));
    });
    return missing(this.#acknowledged, found);
  }

  async end(): Promise<void> {
    this.#over.abort();
    await this.#done;
    await this.#ask((sql) => sql.query(`DROP DATABASE IF EXISTS ${DRILL_SCHEMA}`));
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

  /** The server may just be coming back. */
  async #ask(work: (sql: Connection) => Promise<unknown>): Promise<void> {
    const limit = AbortSignal.timeout(WRITES_TIMEOUT);
    for (;;) {
      let sql: Connection | undefined;
      try {
        sql = await this.#connect();
        return void (await work(sql));
      } catch (cause) {
        if (limit.aborted) throw new OperationError('the database does not answer the drill', { cause });
        await sleep(CONNECT_PAUSE);
      } finally {
        await leaveDatabase(sql);
      }
    }
  }
}

/** What was acknowledged and is not there. Pure. */
export function missing(acknowledged: readonly number[], found: ReadonlySet<number>): readonly number[] {
  return acknowledged.filter((number) => !found.has(number));
}
