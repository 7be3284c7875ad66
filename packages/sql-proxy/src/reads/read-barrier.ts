/**
 * The read barrier, after which a replica has every write that was acknowledged before. With replication it asks the primary for its
 * position, and waits until the replica has applied that. A Galera server asks its cluster itself.
 */
import { sleep } from '@holdfast/base';
import { needsBarrier, type Route } from '../routing/route-table.ts';
import type { Routes } from '../routing/routes.ts';
import { SharedQuestion } from './shared-question.ts';

/** All values are in ms. */
export const BARRIER_TIMING = {
  /** A replica that takes longer than this to catch up is behind, and its sessions go elsewhere. */
  patience: 250,
  /** The pause before a replica that is behind is tried again, without a session. */
  retry: 1_000,
} as const;

/** The questions to the servers. Each rejects if its server cannot answer. */
export interface BarrierServers {
  isGalera(route: Route): Promise<boolean>;
  /** Returns the position of everything that the primary has logged. */
  position(primary: Route): Promise<string>;
  /** Returns whether the server has reached the position within a limited time. A Galera server needs none. */
  catchUp(route: Route, position: string): Promise<boolean>;
  /** Returns whether the primary has, within a limited time, committed whatever a replica may have shown before. */
  settle(primary: Route): Promise<boolean>;
  /** Makes the open questions to a server fail. */
  abandon(route: Route): void;
}

export class ReadBarrier {
  readonly #routes: Routes;
  readonly #servers: BarrierServers;
  readonly #position = new SharedQuestion(() => this.#askPrimary());
  readonly #catchUps = new WeakMap<Route, SharedQuestion<boolean>>();
  readonly #retried = new WeakSet<Route>();
  /** The primary's last answer, which is also valid for every read that got an earlier one. */
  #latest = '';
  #asked: Route | undefined;

  constructor(routes: Routes, servers: BarrierServers) {
    this.#routes = routes;
    this.#servers = servers;
  }

  /** Returns whether the server has caught up. If not, it is behind, or no primary can say what it must have. */
  async pass(route: Route): Promise<boolean> {
    const isGalera = await this.#watch(route, this.#servers.isGalera(route));
    if (isGalera === undefined) return false;
    const primary = isGalera ? 'answered' : await this.#position.ask();
    // The sessions can still read at a primary that refuses the question, for example for lack of connections.
    if (primary === 'failed') this.#setBehind(route, true);
    if (primary !== 'answered') return false;
    return this.#catchUps
      .getOrInsertComputed(route, () => new SharedQuestion(() => this.#catchUp(route)))
      .ask();
  }

  /** Called when the routes may have changed. A primary that hangs must not hold up the question to its successor. */
  reconsider(): void {
    const asked = this.#asked;
    if (asked !== undefined && (this.#routes.leasedPrimary() ?? asked) !== asked)
      this.#servers.abandon(asked);
  }

  /** Under a write lease, no other server can have acknowledged a write that this one lacks. */
  async #askPrimary(): Promise<'answered' | 'failed' | 'absent'> {
    this.#asked = this.#routes.leasedPrimary();
    if (this.#asked === undefined) return 'absent';
    const position = await this.#servers.position(this.#asked).catch(() => undefined);
    this.#asked = undefined;
    this.#latest = position ?? this.#latest;
    return position === undefined ? 'failed' : 'answered';
  }

  async #catchUp(route: Route): Promise<boolean> {
    let isLate = false;
    const hasCaughtUp = await this.#watch(route, this.#servers.catchUp(route, this.#latest), () => {
      isLate = true;
    });
    this.#setBehind(route, hasCaughtUp !== true || isLate);
    return hasCaughtUp === true;
  }

  /** Marks the server as behind if it fails or is slow, so that its sessions need not wait for the answer. */
  async #watch<T>(route: Route, answer: Promise<T>, onLate?: () => void): Promise<T | undefined> {
    const timer = setTimeout(() => {
      onLate?.();
      this.#setBehind(route, true);
    }, BARRIER_TIMING.patience);
    try {
      return await answer;
    } catch {
      this.#setBehind(route, true);
      return undefined;
    } finally {
      clearTimeout(timer);
    }
  }

  #setBehind(route: Route, isBehind: boolean): void {
    if (route.isBehind === isBehind) return;
    route.isBehind = isBehind;
    if (isBehind && !this.#retried.has(route)) void this.#retryWhileBehind(route);
    this.#routes.onChange();
  }

  async #retryWhileBehind(route: Route): Promise<void> {
    this.#retried.add(route);
    while (route.isBehind) {
      await sleep(BARRIER_TIMING.retry, undefined, { ref: false });
      if (needsBarrier(route)) await this.pass(route);
      else route.isBehind = false;
    }
    this.#retried.delete(route);
  }
}
