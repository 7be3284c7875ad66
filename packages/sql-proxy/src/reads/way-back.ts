/**
 * Keeps a session from seeing a value on a replica and an older one on the primary. It numbers the reads on replicas, and knows up to which
 * of them the primary has committed whatever they may have shown.
 */
import { sleep } from '@holdfast/base';
import type { Route } from '../routing/route-table.ts';
import type { Routes } from '../routing/routes.ts';
import type { BarrierServers } from './read-barrier.ts';
import { SharedQuestion } from './shared-question.ts';

/** All values are in ms. */
const TIMING = {
  /** The primary is asked this soon after a read, without a session. Commits that get stuck later then do not hold that session up. */
  followUp: 100,
  /** The pause after the primary has not confirmed, for a session and without one. */
  askAgain: 50,
  followUpAgain: 1_000,
} as const;

export class WayBack {
  readonly #routes: Routes;
  readonly #servers: BarrierServers;
  readonly #questions = new WeakMap<Route, SharedQuestion<boolean>>();
  readonly #asked = new Set<Route>();
  #reads = 0;
  #confirmed = 0;
  #isFollowingUp = false;

  constructor(routes: Routes, servers: BarrierServers) {
    this.#routes = routes;
    this.#servers = servers;
  }

  /** Called when a read on a replica has ended. Returns its number. */
  noteRead(): number {
    this.#reads += 1;
    if (!this.#isFollowingUp) void this.#followUp();
    return this.#reads;
  }

  /** Returns whether the primary has committed whatever this read has seen. */
  isConfirmed(read: number): boolean {
    return read <= this.#confirmed;
  }

  /** Returns whether the primary has, within a limited time, confirmed all reads so far. */
  confirm(primary: Route): Promise<boolean> {
    return this.#questions
      .getOrInsertComputed(primary, () => new SharedQuestion(() => this.#ask(primary)))
      .ask();
  }

  /** Called when the routes may have changed. A primary that hangs must not hold up the question to its successor. */
  reconsider(): void {
    for (const asked of this.#asked) if (this.#isReplaced(asked)) this.#servers.abandon(asked);
  }

  /** Called when no session is left that could come back. */
  close(): void {
    this.#confirmed = this.#reads;
  }

  async #followUp(): Promise<void> {
    this.#isFollowingUp = true;
    let pause: number = TIMING.followUp;
    while (!this.isConfirmed(this.#reads)) {
      await sleep(pause, undefined, { ref: false });
      if (this.isConfirmed(this.#reads)) break;
      const primary = this.#routes.leasedPrimary();
      const isConfirmed = primary !== undefined && (await this.confirm(primary));
      pause = isConfirmed ? TIMING.followUp : Math.min(2 * pause, TIMING.followUpAgain);
    }
    this.#isFollowingUp = false;
  }

  async #ask(primary: Route): Promise<boolean> {
    const reads = this.#reads;
    this.#asked.add(primary);
    // The question may have waited behind one to a primary that has been replaced.
    const hasSettled = !this.#isReplaced(primary) && (await this.#servers.settle(primary).catch(() => false));
    this.#asked.delete(primary);
    if (hasSettled) this.#confirmed = Math.max(this.#confirmed, reads);
    else await sleep(TIMING.askAgain);
    return hasSettled;
  }

  #isReplaced(primary: Route): boolean {
    return (this.#routes.leasedPrimary() ?? primary) !== primary;
  }
}
