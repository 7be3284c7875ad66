/**
 * A clock that advances only while this process is running. Timeouts use it, because a descheduled process cannot read
 * responses, and must not conclude that none arrived.
 */

/** Any time beyond this between two ticks counts as a pause, in ms. */
const TICK_AT_MOST_MS = 200;

export class AwakeTime {
  readonly #now: () => number;
  #awake = 0;
  #tickedAt: number;

  /** @param now a monotonic clock, in ms */
  constructor(now: () => number) {
    this.#now = now;
    this.#tickedAt = now();
  }

  /** Returns the time in ms, which keeps pace with the real clock as long as ticks arrive. */
  now(): number {
    return this.#awake + Math.min(this.#now() - this.#tickedAt, TICK_AT_MOST_MS);
  }

  /** Records a tick. It must be called much more often than every `TICK_AT_MOST_MS`. */
  passed(): void {
    this.#awake = this.now();
    this.#tickedAt = this.#now();
  }
}
