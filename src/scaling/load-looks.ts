/** Looks at the load now and then: what happens within a shorter time is chance. */
import type { LoadSample } from './load.ts';

/** Between two looks, and after one that told nothing; ms. */
const INTERVAL = 4_000;
const RETRY = 1_000;

export class LoadLooks {
  readonly #now: () => number;
  #newest: LoadSample | undefined;

  /** @param now ms of a clock that never goes back */
  constructor(now: () => number) {
    this.#now = now;
  }

  /** Until the next look; ms. */
  get pause(): number {
    const left = this.#left();
    return left > 0 ? left : RETRY;
  }

  /**
   * The newest look, after a new one where it is time for that.
   * @param look undefined when nothing can be said just now: the one before stays the newest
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
