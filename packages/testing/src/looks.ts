/** Paces the polling in tests, because each poll takes CPU from the work that is being waited for. */
import { setTimeout as delay } from 'node:timers/promises';

const SOONEST_MS = 10;
const LATEST_MS = 250;
/** The longest pause after a slow poll, such as one that starts a command. */
const AFTER_SLOW_MS = 1_500;

/** Polls quickly at first and more slowly later. The longer a poll takes, the longer the pause after it. */
export class Looks {
  readonly #began = performance.now();
  #polled = this.#began;
  readonly #interval: number | undefined;

  /** @param interval the pause after quick polls, in ms, if it should not grow */
  constructor(interval?: number) {
    this.#interval = interval;
  }

  /** Waits until the next poll is due. */
  async next(): Promise<void> {
    const now = performance.now();
    const waited = now - this.#began;
    const took = now - this.#polled;
    const usual = this.#interval ?? Math.min(LATEST_MS, Math.max(SOONEST_MS, waited / 10));
    await delay(Math.max(usual, Math.min(4 * took, waited / 5, AFTER_SLOW_MS)));
    this.#polled = performance.now();
  }
}
