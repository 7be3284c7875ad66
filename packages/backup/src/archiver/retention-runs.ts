/** Decides when retention runs again, and when its failure has lasted long enough to be shown. Times are in ms. Pure. */
import { restartDelay } from '@holdfast/base';

const FIRST_RETRY = 30_000;

export class RetentionRuns {
  #lastAt = -Infinity;
  #failures = 0;
  #problem: string | undefined;

  /** One failure may be a moment's outage of the store. */
  get problem(): string | undefined {
    return this.#failures > 1 ? this.#problem : undefined;
  }

  isDue(now: number, interval: number): boolean {
    const wait =
      this.#failures === 0 ? interval : restartDelay(this.#failures, { first: FIRST_RETRY, most: interval });
    return now - this.#lastAt >= wait;
  }

  ended(now: number, problem: string | undefined): void {
    this.#lastAt = now;
    this.#problem = problem;
    this.#failures = problem === undefined ? 0 : this.#failures + 1;
  }

  makeDue(): void {
    this.#lastAt = -Infinity;
  }
}
