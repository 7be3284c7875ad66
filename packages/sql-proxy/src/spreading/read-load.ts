/**
 * Decides whether reads are worth spreading now. A read on a replica costs a round trip to the primary first, which pays only if reads
 * overlap or are slow. If this errs, the reads are a little slower, and no less correct. Pure.
 */

/** The load is judged over periods of this many ms. */
const PERIOD = 100;
/** Reads that take this many ms on average are slow. They count if they fill this part of the time. */
const SLOW = { ms: 2, share: 0.5 } as const;
/** The load stays high for this many ms, so that sessions do not change their servers at each short pause. */
const LASTS = 1_000;

export class ReadLoad {
  #period = { from: -Infinity, time: 0, reads: 0 };
  #highUntil = -Infinity;

  isHigh(now: number): boolean {
    return now < this.#highUntil;
  }

  /** Counts a read that could run on a replica, and has just ended after this many ms on any server. */
  add(ms: number, now: number): void {
    if (now - this.#period.from > 2 * PERIOD + ms) this.#period = { from: now - ms, time: 0, reads: 0 };
    const period = this.#period;
    period.time += ms;
    period.reads += 1;
    const length = now - period.from;
    if (length < PERIOD) return;
    const isSlow = period.time >= SLOW.ms * period.reads && period.time >= SLOW.share * length;
    if (period.time > length || isSlow) this.#highUntil = now + LASTS;
    this.#period = { from: now, time: 0, reads: 0 };
  }
}
