import { OperationError } from '../../base/errors.ts';

/**
 * The period in which a process is the leader, by its own monotonic clock. Each renewal extends it, and a lost term
 * stays lost. All times are in ms of `performance.now()`.
 */
export class LeaderTerm {
  readonly #stop = new AbortController();
  readonly #length: number;
  #timer: NodeJS.Timeout | undefined;
  #until = 0;
  #lost = false;

  /** @param since when the request that acquired the Lease was started */
  constructor(since: number, length: number) {
    this.#length = length;
    this.#lastUntil(since + length);
  }

  /** Aborted when the work of this term must stop. */
  get signal(): AbortSignal {
    return this.#stop.signal;
  }

  /** When the term ends unless it is renewed. */
  get until(): number {
    return this.#until;
  }

  /** This is accurate even in a process that was paused and whose timers have not fired yet. */
  isLost(): boolean {
    if (!this.#lost && performance.now() >= this.#until) this.lose();
    return this.#lost;
  }

  isGoingOn(): boolean {
    return !this.isLost() && !this.signal.aborted;
  }

  /** @param since when the successful renewal was started */
  renew(since: number): void {
    if (!this.isLost()) this.#lastUntil(since + this.#length);
  }

  lose(): void {
    this.#lost = true;
    this.close();
    this.stop(new OperationError('The lease is lost: another process is or will soon be the leader'));
  }

  /** Tells the work to stop, although the Lease may still be held. */
  stop(reason: unknown): void {
    this.#stop.abort(reason);
  }

  /** Cancels the timer. */
  close(): void {
    clearTimeout(this.#timer);
  }

  #lastUntil(until: number): void {
    this.#until = until;
    this.close();
    this.#timer = setTimeout(() => this.lose(), until - performance.now());
  }
}
