/**
 * Tracks the wait of a Galera member for those that clone or join before it. Members go one at a time, because a donor can hang if
 * another server joins during a clone (see hung-donor.ts). Pure: the time is passed in.
 */
import type { GaleraPeer, GaleraView, NextStart } from './next-start.ts';

/** A member waits this many ms for another one to join, which may never succeed. */
const LONGEST_WAIT = 15_000;

export class Turn {
  readonly #reports = new Map<string, { readonly peer: GaleraPeer; readonly at: number }>();
  #joined = 0;
  #waited = 0;
  #waitsSince: number | undefined;

  /** @param grace how long a member's last report counts after it has stopped responding, in ms */
  observe(peers: readonly GaleraPeer[], now: number, grace: number): Pick<GaleraView, 'queue' | 'isInTurn'> {
    const queue = peers.map((peer) => this.#recent(peer, now, grace));
    const joined = queue.filter(({ isPart }) => isPart).length;
    this.#waited += now - (this.#waitsSince ?? now);
    this.#waitsSince = undefined;
    // The wait begins anew with the bootstrap and with each join. Otherwise the end of the queue would run out of time, and go at once.
    if (joined === 0 || joined > this.#joined) [this.#joined, this.#waited] = [joined, 0];
    return { queue, isInTurn: this.#waited < LONGEST_WAIT };
  }

  /** The wait for a clone does not count, because that can take hours. */
  wait({ isForClone }: Extract<NextStart, { kind: 'wait' }>, now: number): void {
    if (isForClone !== true) this.#waitsSince = now;
  }

  /** A busy agent misses single requests, and so does one that has just started. A member that has not reported yet may be cloning. */
  #recent(peer: GaleraPeer, now: number, grace: number): GaleraPeer {
    const hasReported = peer.isPart || peer.runs || peer.copies === true || peer.position !== undefined;
    const before = this.#reports.get(peer.id) ?? { peer: { ...peer, copies: true }, at: now };
    const last = hasReported ? { peer, at: now } : before;
    this.#reports.set(peer.id, last);
    return now - last.at < grace ? last.peer : peer;
  }
}
