/** Gives transactions their archive times. Those times only grow, because a restore finds an entry by bisection. */
import type { LogBatch } from '@holdfast/mariadb-ha/backup';
import type { ArchiveClock } from '../archive/archive-clock.ts';

export interface CommitTime {
  /** It committed at this archive time at the latest. */
  readonly time: number;
  /** Set if nothing more is known than that it committed after this time. */
  readonly earliest?: number;
}

/** All values are in ms. */
const LIMITS = {
  /** A commit that is seen this soon after the previous poll gets the time of the poll. */
  prompt: 1_500,
  /** Two clocks that differ by less are taken to agree, because a response takes time too. */
  agreement: 2_000,
  /** A transaction is stamped when its last statement begins, which may be this long before its commit. */
  statement: 60_000,
} as const;

export class CommitTimes {
  readonly #clock: ArchiveClock;
  #last: number;
  /** The archive has had everything up to this time, and how far the server's clock was behind archive time then. */
  #known: { readonly time: number; readonly offset?: number };
  /** Everything that committed before this time has got its time. */
  completeUntil = 0;

  /** @param start the time of the archive's last entry */
  constructor(clock: ArchiveClock, start: number) {
    this.#clock = clock;
    this.#last = start;
    this.#known = { time: start };
  }

  /** The latest time that was given out, or at which the server had nothing more. */
  get last(): number {
    return this.#last;
  }

  /** Returns a time that is later than all that were given out. */
  next(time: number = this.#clock.now()): number {
    this.#last = Math.max(this.#last + 1, time);
    return this.#last;
  }

  /**
   * The log's own times have whole seconds and can be set by clients, so they only stand in after an outage.
   * @param serverTime what the server's clock showed when the batch was read
   */
  of({ stamp, isIdle }: Pick<LogBatch, 'stamp' | 'isIdle'>, serverTime: number): CommitTime {
    const now = this.#clock.now();
    if (now - this.completeUntil < LIMITS.prompt) return { time: this.next(now) };
    const offset = this.#offsetOf(serverTime);
    if (this.#isReliable(stamp + offset, offset))
      return { time: this.next(Math.min(stamp + offset + 1_000, now)) };
    return isIdle ? { time: this.next(0) } : { time: this.next(now), earliest: this.#known.time };
  }

  /** Records that the server had nothing more at a time. */
  complete(time: number, serverTime: number): void {
    this.completeUntil = time;
    this.#last = Math.max(this.#last, time);
    this.#known = { time, offset: this.#offsetOf(serverTime) };
  }

  #offsetOf(serverTime: number): number {
    const now = this.#clock.now();
    const { skew } = this.#clock;
    const offset = now - serverTime;
    return Math.abs(offset + skew) < LIMITS.agreement ? -skew : offset;
  }

  /** After a jump during the outage, nothing says by which setting of the clock a transaction was stamped. */
  #isReliable(began: number, offset: number): boolean {
    const { time: since, offset: before } = this.#known;
    const hasJumped =
      before === undefined
        ? this.#clock.jumps.some(([at]) => at > since + LIMITS.prompt)
        : Math.abs(offset - before) >= LIMITS.agreement;
    return !hasJumped && began > since - LIMITS.statement && began < this.#clock.now() + LIMITS.agreement;
  }
}
