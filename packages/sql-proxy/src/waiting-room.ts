/** The connections that wait for a server. Their number and their time are limited. */
import type { ServerError } from './protocol/packets.ts';
import { noPrimary, tooManyWaiting } from './proxy-errors.ts';

/** Twice as many as a server has connections. Each holds at most one command. */
export const MOST_WAITING = 1_000;

/** Some applications allow a login only two seconds, in ms. */
const LOGIN_PATIENCE = 1_000;

export interface WaitingRoomOptions {
  /** Returns the longest wait, in ms. */
  readonly limit: () => number;
  readonly problem: () => string;
  readonly onEvent: (event: 'timed_out' | 'rejected', error: ServerError) => void;
  /** Called when the first connection begins to wait. */
  readonly onUse: () => void;
  readonly clock: () => number;
}

export class WaitingRoom {
  readonly #options: WaitingRoomOptions;
  readonly #waiting = new Map<
    object,
    { readonly since: number; readonly giveUp: (error: ServerError) => void }
  >();

  constructor(options: WaitingRoomOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#waiting.size;
  }

  /** A connection that already waits keeps its time. */
  add(waiter: object, giveUp: (error: ServerError) => void): void {
    const { clock, onEvent, onUse } = this.#options;
    if (this.#waiting.has(waiter)) return;
    if (this.size >= MOST_WAITING) {
      const error = tooManyWaiting(MOST_WAITING);
      onEvent('rejected', error);
      return queueMicrotask(() => giveUp(error));
    }
    this.#waiting.set(waiter, { since: clock(), giveUp });
    if (this.size === 1) onUse();
  }

  /** Returns whether it has waited so long that a client might give up its login. */
  isLongForLogin(waiter: object): boolean {
    const { since = Infinity } = this.#waiting.get(waiter) ?? {};
    return this.#options.clock() - since > LOGIN_PATIENCE;
  }

  remove(waiter: object): void {
    this.#waiting.delete(waiter);
  }

  /** Sends away those whose time is over. */
  expire(): void {
    const { clock, limit, problem, onEvent } = this.#options;
    for (const [waiter, { since, giveUp }] of this.#waiting) {
      if (clock() - since < limit()) return;
      const error = noPrimary(limit(), problem());
      this.#waiting.delete(waiter);
      onEvent('timed_out', error);
      giveUp(error);
    }
  }
}
