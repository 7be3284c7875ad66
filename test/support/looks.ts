/** Paces the polling in tests. */
import { setTimeout as delay } from 'node:timers/promises';

const SOONEST_MS = 10;
const LATEST_MS = 250;

/** Polls quickly at first and more slowly later, because each poll takes CPU from the work that is being waited for. */
export class Looks {
  readonly #began = performance.now();

  /** Waits until the next poll is due. */
  async next(): Promise<void> {
    const waited = performance.now() - this.#began;
    await delay(Math.min(LATEST_MS, Math.max(SOONEST_MS, waited / 10)));
  }
}
