/**
 * A bounded queue of operations that are waiting for a slot. Each is retried after every event, for at most `WAIT_MS`.
 */
import { WAIT_MS } from './timing.ts';

const MOST = 10_000;
const MOST_PER_SLOT = 500;

/** Why a wait failed: it timed out, or the queue was full. */
export type WaitFailure = 'late' | 'full';

interface Waiting {
  readonly slot: number;
  readonly until: number;
  /** Returns true when the operation is finished. */
  readonly attempt: () => boolean;
  /** Ends the wait without success. */
  readonly fail: (why: WaitFailure) => void;
}

export class WaitingRoom {
  readonly #now: () => number;
  #waiting: Waiting[] = [];
  readonly #perSlot = new Map<number, number>();

  /** @param now a monotonic clock, in ms */
  constructor(now: () => number) {
    this.#now = now;
  }

  get size(): number {
    return this.#waiting.length;
  }

  /** Calls `attempt` now, and again on every `look`, until it returns a value. */
  until<T>(slot: number, attempt: () => T | undefined): Promise<T | WaitFailure> {
    const found = attempt();
    if (found !== undefined) return Promise.resolve(found);
    const inSlot = this.#perSlot.get(slot) ?? 0;
    if (this.#waiting.length >= MOST || inSlot >= MOST_PER_SLOT) return Promise.resolve('full');
    this.#perSlot.set(slot, inSlot + 1);
    return new Promise((resolve, reject) => {
      const again = (): boolean => {
        try {
          const found = attempt();
          if (found !== undefined) resolve(found);
          return found !== undefined;
        } catch (error) {
          reject(error);
          return true;
        }
      };
      this.#waiting.push({ slot, until: this.#now() + WAIT_MS, attempt: again, fail: resolve });
    });
  }

  /** Retries every waiting operation, and times out the expired ones. */
  look(): void {
    if (this.#waiting.length === 0) return;
    const waiting = this.#waiting;
    this.#waiting = [];
    const now = this.#now();
    const staying = waiting.filter((one) => {
      const stays = !one.attempt() && now < one.until;
      if (!stays) this.#leave(one);
      return stays;
    });
    this.#waiting.unshift(...staying);
  }

  #leave({ slot, fail }: Waiting): void {
    fail('late');
    const inSlot = (this.#perSlot.get(slot) ?? 1) - 1;
    if (inSlot === 0) this.#perSlot.delete(slot);
    else this.#perSlot.set(slot, inSlot);
  }
}
