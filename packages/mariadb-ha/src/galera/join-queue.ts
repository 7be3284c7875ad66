/** Tracks the wait of a Galera member for those that clone or join before it. next-start.ts decides the order. Pure: the time is passed in. */
import type { GaleraPeer, QueuedPeer } from './next-start.ts';

/** A member waits this many ms for another one to join, which may never succeed. */
const LONGEST_WAIT = 15_000;

export class JoinQueue {
  readonly #reports = new Map<string, { readonly peer: QueuedPeer; readonly at: number }>();
  /** The ms spent behind each member. With one limit for the whole wait, all members behind a stuck one would go at once. */
  readonly #waited = new Map<string, number>();
  #waiting: { readonly id: string; readonly since: number } | undefined;

  /** @param grace how long a member's last report counts after it has stopped responding, in ms */
  observe(peers: readonly GaleraPeer[], now: number, grace: number): QueuedPeer[] {
    const queue = peers.map((peer) => this.#recent(peer, now, grace));
    if (this.#waiting !== undefined) {
      const { id, since } = this.#waiting;
      this.#waited.set(id, (this.#waited.get(id) ?? 0) + now - since);
    }
    this.#waiting = undefined;
    // After a new bootstrap, every member gets its turn again.
    if (!queue.some(({ isPart }) => isPart)) this.#waited.clear();
    return queue.map((peer) => ({ ...peer, isOverdue: (this.#waited.get(peer.id) ?? 0) >= LONGEST_WAIT }));
  }

  waitFor(id: string, now: number): void {
    this.#waiting = { id, since: now };
  }

  /** A busy agent misses single requests, and so does one that has just started. */
  #recent(peer: GaleraPeer, now: number, grace: number): QueuedPeer {
    const hasReported = peer.isPart || peer.runs || peer.copies === true || peer.position !== undefined;
    const before = this.#reports.get(peer.id) ?? { peer: { ...peer, isUnknown: true }, at: now };
    const last = hasReported ? { peer, at: now } : before;
    this.#reports.set(peer.id, last);
    return now - last.at < grace ? last.peer : peer;
  }
}
