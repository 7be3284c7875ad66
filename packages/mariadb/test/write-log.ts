/** The record of numbered writes and their outcomes, kept outside the database that takes them. */
import { setTimeout as delay } from 'node:timers/promises';
import { errorNumber } from '../src/server-error.ts';

export interface Write {
  readonly id: number;
  /** `refused` means that the row was certainly not written. */
  readonly outcome: 'acknowledged' | 'refused' | 'unknown';
  /** When the response arrived, in ms of the monotonic clock. */
  readonly at: number;
}

/** The errors of a read-only server. */
const REFUSALS = new Set([1290, 1836]);
const POLL_MS = 10;
const GIVE_UP_MS = 120_000;

export class WriteLog<Details extends object = object> {
  readonly writes: (Write & Details)[] = [];
  #ids = 0;

  get acknowledged(): (Write & Details)[] {
    return this.writes.filter(({ outcome }) => outcome === 'acknowledged');
  }

  /** Sends the next write, and returns whether it was acknowledged. */
  async write(send: (id: number) => Promise<unknown>, details: Details): Promise<boolean> {
    const id = (this.#ids += 1);
    const outcome = await send(id).then(
      () => 'acknowledged' as const,
      (error: unknown) => (REFUSALS.has(errorNumber(error) ?? 0) ? 'refused' : 'unknown'),
    );
    this.writes.push({ ...details, id, outcome, at: performance.now() });
    return outcome === 'acknowledged';
  }

  /** Resolves with the ms until a write that began after this call was acknowledged. */
  async goOn(explain = (): string => ''): Promise<number> {
    const since = performance.now();
    const before = this.#ids;
    while (!this.writes.some(({ id, outcome }) => id > before && outcome === 'acknowledged')) {
      if (performance.now() - since > GIVE_UP_MS) throw new Error(`nothing is written any more ${explain()}`);
      await delay(POLL_MS);
    }
    return performance.now() - since;
  }

  /** Returns the longest time without an acknowledgement since a monotonic time, in ms. */
  longestPause(since: number): number {
    const times = [since, ...this.acknowledged.map(({ at }) => at).filter((at) => at >= since)];
    return Math.round(times.reduce((most, at, index) => Math.max(most, at - (times[index - 1] ?? at)), 0));
  }
}
