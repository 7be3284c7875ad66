/**
 * The in-memory queue of entries that clients have submitted. It is bounded, and clients must retry when it is full.
 */
import { OperationError } from '@holdfast/base';
import type { Receipt } from '../entry.ts';
import { MAX_BATCH_CHARACTERS, MAX_QUEUED, MAX_QUEUED_CHARACTERS } from '../limits.ts';

export interface Submission {
  readonly log: string;
  readonly key: string;
  readonly payload: string;
}

export type AppendOutcome =
  | { readonly kind: 'numbered'; readonly receipt: Receipt }
  /** The key has another payload. */
  | { readonly kind: 'conflict' }
  /** The entry would create a log for whose checkpoint there is no room. */
  | { readonly kind: 'too-many-logs' }
  /** A transaction that is still open has submitted the same key. */
  | { readonly kind: 'busy' }
  /** Another process is the sequencer now. The entry may already be in the database. */
  | { readonly kind: 'elsewhere' };

export class QueueFull extends OperationError {}

/** A submission that is waiting for its outcome. */
export interface PendingAppend extends Submission {
  /** Whether it may already be in the database, and so must be looked up before it is written. */
  mayBeThere: boolean;
  readonly settle: (outcome: AppendOutcome) => void;
}

export class AppendQueue {
  #waiting: PendingAppend[] = [];
  #characters = 0;
  #wake: (() => void) | undefined;

  get length(): number {
    return this.#waiting.length;
  }

  /**
   * Adds all of the submissions or none.
   * @throws QueueFull
   */
  add(submissions: readonly Submission[]): Promise<AppendOutcome>[] {
    const characters = lengthOf(submissions);
    if (
      this.#waiting.length + submissions.length > MAX_QUEUED ||
      this.#characters + characters > MAX_QUEUED_CHARACTERS
    )
      throw new QueueFull('the queue is full; retry with the same key');
    this.#characters += characters;
    const outcomes = submissions.map(
      (submission) =>
        new Promise<AppendOutcome>((settle) => {
          this.#waiting.push({ ...submission, mayBeThere: false, settle });
        }),
    );
    this.wake();
    return outcomes;
  }

  /** Removes and returns the oldest submissions, no more than fit into one statement. */
  take(most: number): PendingAppend[] {
    let characters = 0;
    const end = this.#waiting.findIndex(({ payload }, index) => {
      characters += payload.length;
      return index >= most || (index > 0 && characters > MAX_BATCH_CHARACTERS);
    });
    const taken = this.#waiting.splice(0, end === -1 ? most : end);
    this.#characters -= lengthOf(taken);
    return taken;
  }

  putBack(taken: readonly PendingAppend[]): void {
    this.#waiting = [...taken, ...this.#waiting];
    this.#characters += lengthOf(taken);
  }

  /** Tells all waiting clients to retry, because this process is not the leader. */
  sendElsewhere(): void {
    const waiting = this.#waiting.splice(0);
    this.#characters = 0;
    for (const { settle } of waiting) settle({ kind: 'elsewhere' });
  }

  /** Resolves when something is added, or after `pause` ms. */
  async next(pause: number): Promise<void> {
    if (this.#waiting.length > 0) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = setTimeout(resolve, pause);
    this.#wake = resolve;
    await promise;
    clearTimeout(timer);
    this.#wake = undefined;
  }

  wake(): void {
    this.#wake?.();
  }
}

function lengthOf(submissions: readonly Submission[]): number {
  return submissions.reduce((sum, { payload }) => sum + payload.length, 0);
}
