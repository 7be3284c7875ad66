/** Load generators for the ledger and its baselines, which all get the same entries. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';

export const PAYLOAD = JSON.stringify({ from: 'ann', to: 'bob', cents: 1_200, memo: 'x'.repeat(250) });
/** The rows in one plain INSERT. More is no faster. */
export const BATCH = 500;
/** The number of concurrent appends. */
const AT_ONCE = 4_000;
/** The interval at which due entries are sent, in ms. */
const TICK = 2;

/** Resolves once the entry is durable. */
export type Append = (key: string) => Promise<unknown>;

/** Returns the entries per second in a closed loop. */
export async function rateOf(append: Append, count: number, name: string): Promise<number> {
  let next = 0;
  const one = async (): Promise<void> => {
    while (next < count) {
      next += 1;
      await append(`${name}-${next}`);
    }
  };
  return timed(count, () => Promise.all(Array.from({ length: AT_ONCE }, one)));
}

/** Returns the rate per second at which `work` handles `count` items. */
export async function timed(count: number, work: () => Promise<unknown>): Promise<number> {
  const start = performance.now();
  await work();
  return (count * 1_000) / (performance.now() - start);
}

export async function makePlainTable(connection: Connection): Promise<void> {
  await connection.query(
    'CREATE TABLE plain (id BIGINT AUTO_INCREMENT PRIMARY KEY, entry_key VARCHAR(190) UNIQUE, payload TEXT)',
  );
}

/** Returns the rows per second of multi-row INSERTs. */
export async function plainRate(connection: Connection, count: number, name: string): Promise<number> {
  return timed(count, async () => {
    for (let from = 0; from < count; from += BATCH)
      await connection.query('INSERT INTO plain (entry_key, payload) VALUES ?', [
        Array.from({ length: BATCH }, (_, index) => [`${name}-${from + index}`, PAYLOAD]),
      ]);
  });
}

export interface OpenLoop {
  /** The latencies, in ms from when an entry was due. */
  readonly p50: number;
  readonly p99: number;
  readonly longest: number;
}

/** Sends entries at a fixed rate, however slowly they are acknowledged. */
export async function openLoop(append: Append, rate: number, seconds: number): Promise<OpenLoop> {
  const total = rate * seconds;
  const times = new Float64Array(total);
  const start = performance.now();
  // Only pending promises are kept, because retaining all would cause garbage collection pauses that count as latency.
  const waiting = new Set<Promise<void>>();
  for (let sent = 0; sent < total;) {
    const due = Math.min(total, Math.floor(((performance.now() - start) * rate) / 1_000));
    for (; sent < due; sent += 1) {
      const index = sent;
      const from = start + (sent * 1_000) / rate;
      const answered = append(`open-${index}`).then(() => {
        times[index] = performance.now() - from;
        waiting.delete(answered);
      });
      waiting.add(answered);
    }
    await delay(TICK);
  }
  await Promise.all(waiting);
  const sorted = times.toSorted();
  const at = (share: number): number => sorted[Math.floor(share * total)] ?? NaN;
  return { p50: at(0.5), p99: at(0.99), longest: at(1 - 1 / total) };
}
