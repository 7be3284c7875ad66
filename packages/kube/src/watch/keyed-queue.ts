/**
 * A work queue of keys, like client-go's workqueue. A key that is added many times before its turn is processed once, a
 * key is never processed concurrently with itself, and a failure is retried with backoff. A key that is not queued, in
 * progress or failing uses no memory.
 */
import { restartDelay, untilAborted, type Backoff } from '@holdfast/base';

/** The clock that the queue uses, in ms. */
export interface Timers {
  /** @returns a function that cancels the timer */
  after(ms: number, callback: () => void): () => void;
  now(): number;
}

export const SYSTEM_TIMERS: Timers = {
  after: (ms, callback) => {
    const timer = setTimeout(callback, ms);
    return () => clearTimeout(timer);
  },
  now: () => performance.now(),
};

export interface KeyedQueueOptions {
  /** Processes one key. If it throws, the key is retried. */
  readonly work: (key: string, signal: AbortSignal) => Promise<void>;
  /** The number of keys that are processed concurrently. The default is 1. */
  readonly concurrency?: number;
  readonly onError: (key: string, error: unknown) => void;
  readonly timers?: Timers;
}

/** The backoff for a failed key. */
const RETRY: Backoff = { first: 5, most: 30_000 };

interface Later {
  readonly at: number;
  readonly cancel: () => void;
}

export class KeyedQueue {
  readonly #options: KeyedQueueOptions;
  readonly #timers: Timers;
  /** The queued keys, in order. */
  readonly #waiting = new Set<string>();
  readonly #working = new Map<string, Promise<void>>();
  readonly #later = new Map<string, Later>();
  readonly #failures = new Map<string, number>();
  #signal: AbortSignal | undefined;

  constructor(options: KeyedQueueOptions) {
    this.#options = options;
    this.#timers = options.timers ?? SYSTEM_TIMERS;
  }

  /** The number of keys for which the queue holds any state. */
  get size(): number {
    const keys = [this.#waiting, this.#working, this.#later, this.#failures].flatMap((some) => [
      ...some.keys(),
    ]);
    return new Set(keys).size;
  }

  /** Queues a key. If it is being processed, it is processed once more afterwards. */
  add(key: string): void {
    if (this.#signal?.aborted === true) return;
    this.#waiting.add(key);
    this.#next();
  }

  /** Queues a key after `ms`. If a key is scheduled several times, the earliest time wins. */
  addAfter(key: string, ms: number): void {
    const at = this.#timers.now() + ms;
    const planned = this.#later.get(key);
    if (this.#signal?.aborted === true || (planned !== undefined && planned.at <= at)) return;
    planned?.cancel();
    const cancel = this.#timers.after(ms, () => {
      this.#later.delete(key);
      this.add(key);
    });
    this.#later.set(key, { at, cancel });
  }

  /** Runs until the signal is aborted, and resolves when the work in progress has finished. */
  async run(signal: AbortSignal): Promise<void> {
    this.#signal = signal;
    this.#next();
    await untilAborted(signal);
    for (const { cancel } of this.#later.values()) cancel();
    this.#later.clear();
    await Promise.all(this.#working.values());
  }

  #next(): void {
    const signal = this.#signal;
    if (signal === undefined || signal.aborted) return;
    for (const key of this.#waiting) {
      if (this.#working.size >= (this.#options.concurrency ?? 1)) return;
      if (this.#working.has(key)) continue;
      this.#working.set(key, this.#work(key, signal));
    }
  }

  async #work(key: string, signal: AbortSignal): Promise<void> {
    await Promise.resolve(); // Yielding first merges the adds of one tick.
    this.#waiting.delete(key);
    try {
      await this.#options.work(key, signal);
      this.#failures.delete(key);
    } catch (error) {
      this.#fail(key, error, signal);
    } finally {
      this.#working.delete(key);
      this.#next();
    }
  }

  #fail(key: string, error: unknown, signal: AbortSignal): void {
    if (signal.aborted) return; // The work was cancelled, so this is not a failure.
    const failures = (this.#failures.get(key) ?? 0) + 1;
    this.#failures.set(key, failures);
    this.addAfter(key, restartDelay(failures, RETRY));
    this.#options.onError(key, error);
  }
}
