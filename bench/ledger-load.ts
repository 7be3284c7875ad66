/** What writes to a ledger and to its peers in a bench: the same entries for all of them. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';

export const PAYLOAD = JSON.stringify({ from: 'ann', to: 'bob', cents: 1_200, memo: 'x'.repeat(250) });
/** Rows of one plain INSERT; more gain nothing. */
export const BATCH = 500;
/** Entries that clients wait for at once. */
const AT_ONCE = 4_000;
/** How often those are sent that are due; ms. */
const TICK = 2;

/** Resolves once the entry is there for good. */
export type Append = (key: string) => Promise<unknown>;

/** Entries a second, when as many wait as the ledger takes. */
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

/** Things a second. */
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

/** Rows a second, by INSERTs of many. */
export async function plainRate(connection: Connection, count: number, name: string): Promise<number> {
  return timed(count, async () => {
    for (let from = 0; from < count; from += BATCH)
      await connection.query('INSERT INTO plain (entry_key, payload) VALUES ?', [
        Array.from({ length: BATCH }, (_, index) => [`${name}-${from + index}`, PAYLOAD]),
      ]);
  });
}

export interface OpenLoop {
  /** Of the times from when an entry was due until it was there; ms. */
  readonly p50: number;
  readonly p99: number;
  readonly longest: number;
}

/** Entries come at their time, however slow whoever takes them is. */
export async function openLoop(append: Append, rate: number, seconds: number): Promise<OpenLoop> {
  const total = rate * seconds;
  const times = new Float64Array(total);
  const start = performance.now();
  // Only those under way: all of them would keep the collector of garbage busy, whose pauses count as latency.
  const waiting = new Set<Promise<void>>();
  for (let sent = 0; sent < total;) {
    const due = Math.min(total, Math.floor(((performance.now() - start) * rate) / 1_000));
    for (; sent < due; sent += 1) {
      const [index, from] = [sent, start + (sent * 1_000) / rate];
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
