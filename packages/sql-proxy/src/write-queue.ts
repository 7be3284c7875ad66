/**
 * Paces a burst of writes. When hundreds of InnoDB's threads want the same pages, each release of a latch wakes all of them. A thousand
 * writes then take ten times as long as in turns, and the server misses its heartbeats, which causes a failover.
 */
import type { Traits } from './state/statement-traits.ts';

export const WRITE_LIMITS = {
  atOnce: 128,
  /** A write that has run for this many ms probably waits for a lock, and no longer counts. So nothing waits here for another's transaction. */
  counted: 200,
} as const;

export function isWrite({ statements }: Traits): boolean {
  return statements.some(({ kind }) => kind === 'insert' || kind === 'other-dml');
}

export class WriteQueue {
  readonly #clock: () => number;
  /** Both are in the order of arrival. */
  readonly #startedAt = new Map<object, number>();
  readonly #queued = new Map<object, () => void>();
  #timer: NodeJS.Timeout | undefined;
  #isAdmitting = false;

  constructor(clock: () => number) {
    this.#clock = clock;
  }

  /** Returns whether it is the writer's turn. If not, `onTurn` is called when it is. */
  enter(writer: object, onTurn: () => void): boolean {
    if (this.#startedAt.has(writer)) return true;
    if (this.#queued.size === 0 && this.#hasRoom()) {
      this.#startedAt.set(writer, this.#clock());
      return true;
    }
    this.#queued.set(writer, onTurn);
    this.#schedule();
    return false;
  }

  /** Called when a command has ended, or will not be sent. */
  leave(writer: object): void {
    this.#queued.delete(writer);
    if (this.#startedAt.delete(writer)) this.#admit();
  }

  #hasRoom(): boolean {
    if (this.#startedAt.size < WRITE_LIMITS.atOnce) return true;
    const now = this.#clock();
    for (const [writer, startedAt] of this.#startedAt) {
      if (now - startedAt < WRITE_LIMITS.counted) break;
      this.#startedAt.delete(writer);
    }
    return this.#startedAt.size < WRITE_LIMITS.atOnce;
  }

  #admit(): void {
    // A writer may leave as soon as it has its turn.
    if (this.#isAdmitting) return;
    this.#isAdmitting = true;
    for (const [writer, onTurn] of this.#queued) {
      if (!this.#hasRoom()) break;
      this.#queued.delete(writer);
      this.#startedAt.set(writer, this.#clock());
      onTurn();
    }
    this.#isAdmitting = false;
    this.#schedule();
  }

  #schedule(): void {
    if (this.#timer !== undefined || this.#queued.size === 0) return;
    const [oldest = -Infinity] = this.#startedAt.values();
    const onDue = (): void => {
      this.#timer = undefined;
      this.#admit();
    };
    this.#timer = setTimeout(onDue, Math.max(1, oldest + WRITE_LIMITS.counted - this.#clock())).unref();
  }
}
