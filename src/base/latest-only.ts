/**
 * Work that is worth doing for the latest thing only, one after the other: what comes while it is being done for an earlier
 * one, or shortly after, waits, and only the last of that has its turn.
 */
import { sleep } from './sleep.ts';

interface Turn<T> {
  readonly latest: T;
  readonly done: PromiseWithResolvers<void>;
}

export class LatestOnly<T> {
  readonly #work: (latest: T) => Promise<void>;
  readonly #pauseMs: number;
  readonly #next = new Map<string, Turn<T>>();
  readonly #running = new Set<string>();

  /** @param pauseMs between the end of one turn and the next */
  constructor(work: (latest: T) => Promise<void>, pauseMs: number) {
    this.#work = work;
    this.#pauseMs = pauseMs;
  }

  /** Whether something waits for its turn, or has had it just now. */
  isAtWork(key: string): boolean {
    return this.#running.has(key);
  }

  /** Fulfilled when the work is done for this, or for what came after it. @throws what the work throws */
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
