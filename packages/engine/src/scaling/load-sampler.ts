/** Samples the load at intervals that are long enough to smooth out noise. */
import type { LoadSample } from './load.ts';

/** The interval between samples, and the delay after a failed one, in ms. */
const INTERVAL = 4_000;
const RETRY = 1_000;

export class LoadSampler {
  readonly #now: () => number;
  #newest: LoadSample | undefined;

  /** @param now returns the time in ms on a monotonic clock */
  constructor(now: () => number) {
    this.#now = now;
  }

  /** The time until the next sample, in ms. */
  get pause(): number {
    const left = this.#left();
    return left > 0 ? left : RETRY;
  }

  /**
   * Returns the latest sample, and first takes a new one if it is due.
   * @param look returns undefined if no sample is available now, which keeps the previous one
   */
  async newest(look: () => Promise<Omit<LoadSample, 'at'> | undefined>): Promise<LoadSample | undefined> {
    if (this.#left() > 0) return this.#newest;
    const at = this.#now();
    const seen = await look();
    if (seen !== undefined) this.#newest = { at, ...seen };
    return this.#newest;
  }

  #left(): number {
    return (this.#newest?.at ?? -Infinity) + INTERVAL - this.#now();
  }
}
