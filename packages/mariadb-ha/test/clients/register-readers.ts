/** Raises a number through one address, and checks what readers at others see of it. */
import { setTimeout as delay } from 'node:timers/promises';
import { createPool, type Pool, type ResultSetHeader, type RowDataPacket } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { until } from '@holdfast/testing/command';

export const REGISTER =
  'CREATE TABLE IF NOT EXISTS register (id INT PRIMARY KEY, n BIGINT) SELECT 1 AS id, 0 AS n';
const READ = 'SELECT n, @@read_only + 0 AS isReplica FROM register';
/** With `spreadReads`, the first may run on a replica. The second stays on the primary, and follows it in every reader's turn. */
const SPREAD_READS = {
  plain: 'SELECT n FROM register',
  staying: 'SELECT n FROM register WHERE @unset IS NULL',
  turn: 4,
};
const READERS_PER_ADDRESS = 8;
/** The pause after an error, in ms. */
const PAUSE = 20;

export class RegisterReaders implements AsyncDisposable {
  readonly counts = { reads: 0, onReplicas: 0, stale: 0, backward: 0, failed: 0 };
  /** The messages of the reads that have failed. */
  readonly errors: string[] = [];
  readonly #pools: Pool[] = [];
  readonly #running: Promise<void>[];
  #acknowledged = 0;
  #isOver = false;

  /** @param spreading the addresses whose readers use `DATABASE_URL` */
  constructor(writes: string, reads: readonly string[], spreading: readonly string[] = []) {
    const readers = (urls: readonly string[]): Pool[] =>
      urls.flatMap((url) => Array.from({ length: READERS_PER_ADDRESS }, () => this.#pool(url)));
    const { plain, staying, turn } = SPREAD_READS;
    this.#running = [
      this.#write(this.#pool(writes)),
      ...readers(reads).map((pool, n) => this.#read(pool, n % 2 === 0, () => READ)),
      ...readers(spreading).map((pool, n) =>
        this.#read(pool, n % 2 === 0, (at) => (at % turn === 0 ? staying : plain)),
      ),
    ];
  }

  /** Resolves after this many more reads on replicas, or on any server. */
  async goOn(more: number, kind: 'onReplicas' | 'reads' = 'onReplicas'): Promise<void> {
    const goal = this.counts[kind] + more;
    const written = this.#acknowledged;
    await until(
      () => `the reads and writes go on: ${JSON.stringify(this.counts)}`,
      () => this.counts[kind] >= goal && this.#acknowledged > written,
    );
  }

  #pool(url: string): Pool {
    const pool = createPool({ ...connectionOptions(url), connectionLimit: 1 });
    this.#pools.push(pool);
    return pool;
  }

  async #write(pool: Pool): Promise<void> {
    while (!this.#isOver)
      try {
        const [result] = await pool.query<ResultSetHeader>('UPDATE register SET n = LAST_INSERT_ID(n + 1)');
        this.#acknowledged = result.insertId;
      } catch {
        await delay(PAUSE);
      }
  }

  async #read(pool: Pool, isPrepared: boolean, sqlAt: (at: number) => string): Promise<void> {
    const { counts } = this;
    let seen = 0;
    for (let at = 0; !this.#isOver; at += 1)
      try {
        const least = this.#acknowledged;
        const [[row]] = await (isPrepared
          ? pool.execute<RowDataPacket[]>(sqlAt(at))
          : pool.query<RowDataPacket[]>(sqlAt(at)));
        const n = Number(row?.['n']);
        counts.reads += 1;
        if (row?.['isReplica'] === 1) counts.onReplicas += 1;
        if (n < least) counts.stale += 1;
        if (n < seen) counts.backward += 1;
        seen = n;
      } catch (error) {
        counts.failed += 1;
        this.errors.push(String(error));
        await delay(PAUSE);
      }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#running);
    await Promise.all(this.#pools.splice(0).map((pool) => pool.end()));
  }
}
