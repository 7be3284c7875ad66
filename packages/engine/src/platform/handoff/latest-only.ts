/**
 * Coalesces work by key. One call runs at a time for each key. Values that arrive during a call or the pause after it
 * replace each other, and only the latest is processed.
 */
import { sleep } from '@holdfast/base';

interface Turn<T> {
  readonly latest: T;
  readonly done: PromiseWithResolvers<void>;
}

export class LatestOnly<T> {
  readonly #work: (latest: T) => Promise<void>;
  readonly #pauseMs: number;
  readonly #next = new Map<string, Turn<T>>();
  readonly #running = new Set<string>();

  /** @param pauseMs the pause after each call */
  constructor(work: (latest: T) => Promise<void>, pauseMs: number) {
    this.#work = work;
    this.#pauseMs = pauseMs;
  }

  /** Whether a value for this key is queued, is being processed, or was processed within the pause. */
  isBusy(key: string): boolean {
    return this.#running.has(key);
  }

  /**
   * Resolves when this value, or a later one, has been processed.
   * @throws the error of that call
   */
  take(key: string, latest: T): Promise<void> {
    const done = this.#next.get(key)?.done ?? Promise.withResolvers<void>();
    this.#next.set(key, { latest, done });
    if (!this.#running.has(key)) void this.#run(key);
    return done.promise;
  }

  async #run(key: string): Promise<void> {
    this.#running.add(key);
    for (let turn = this.#next.get(key); turn !== undefined; turn = this.#next.get(key)) {
      this.#next.delete(key);
      await this.#work(turn.latest).then(turn.done.resolve, turn.done.reject);
      await sleep(this.#pauseMs);
    }
    this.#running.delete(key);
  }
}
