/**
 * An agent's side of the routing updates: it tells the SQL proxies what its server offers, and drains their sessions before a planned change.
 * Invariant: a proxy sends a statement to the primary only under a write lease, so `withdrawn` knows when none can arrive any more.
 */
import { randomUUID } from 'node:crypto';
import { PassThrough } from 'node:stream';
import { isDeepStrictEqual } from 'node:util';
import { sleep } from '@holdfast/base';
import type { Access, RoutingUpdate, UpdateSource, Offer, Report } from './routing-update.ts';

/** All values are in ms. */
export const DRAIN_TIMING = {
  /** How long open transactions get to finish. */
  limit: 5_000,
  /** A proxy that has not seen a change after this long is frozen or gone, and nobody waits for it. */
  response: 1_000,
  /** A switchover's drain ends by itself if nobody has asked about it for this long. */
  lapse: 2_000,
  poll: 5,
} as const;

export interface UpdateFeedDependencies {
  /** Returns the offer as it would be without a drain. */
  readonly offer: () => Offer;
  readonly about: () => Pick<RoutingUpdate, 'port' | 'peers' | 'timeout'>;
  /** Returns for how many ms from now no other server can become the primary. */
  readonly writeLease: () => number;
  readonly clock: () => number;
}

interface Follower {
  readonly output: PassThrough;
  report: Report;
  leasedUntil: number;
}

interface Drain {
  /** A switchover only concerns the primary's sessions. */
  readonly scope: 'primary' | 'server';
  readonly since: number;
  lapsesAt: number;
  /** When the sessions had left or their time was over. Any that remain are paused. */
  pausedAt?: number;
}

/** What a switchover needs of the feed. */
export interface ClientDrain {
  /** Asks the primary's sessions to leave, and returns whether that is over. The caller repeats it, or the drain lapses. */
  drainPrimary(): boolean;
  /** Ends the drain of the primary's sessions. */
  resumePrimary(): void;
}

export class UpdateFeed implements UpdateSource, ClientDrain {
  readonly #deps: UpdateFeedDependencies;
  readonly #followers = new Set<Follower>();
  readonly #run = randomUUID();
  #last: Omit<RoutingUpdate, 'turn'> | undefined;
  #revision = 0;
  #drain: Drain | undefined;
  /** A proxy whose connection has broken may not know that yet. */
  #lostLeasesUntil = 0;

  constructor(deps: UpdateFeedDependencies) {
    this.#deps = deps;
  }

  get hasFollowers(): boolean {
    return this.#followers.size > 0;
  }

  follow(reports: AsyncIterable<Report>, signal: AbortSignal): AsyncIterable<RoutingUpdate> {
    const output = new PassThrough({ objectMode: true });
    const follower = { output, report: { seen: 0, settled: 0 }, leasedUntil: 0 };
    const leave = (): void => {
      this.#followers.delete(follower);
      this.#lostLeasesUntil = Math.max(this.#lostLeasesUntil, follower.leasedUntil);
      output.destroy();
    };
    this.#followers.add(follower);
    signal.addEventListener('abort', leave);
    void this.#listen(follower, reports).then(leave, leave);
    return output;
  }

  async #listen(follower: Follower, reports: AsyncIterable<Report>): Promise<void> {
    for await (const report of reports) {
      follower.report = report;
      if (report.asks !== true) continue;
      const update = this.publish();
      const grant = isUsable(update.primary) ? this.#deps.writeLease() : 0;
      follower.leasedUntil = Math.max(follower.leasedUntil, this.#deps.clock() + grant);
      follower.output.write({ ...update, grant });
    }
  }

  /** Tells the proxies if anything has changed, and returns the current update. */
  publish(): RoutingUpdate {
    const now = { ...this.#offer(), ...this.#deps.about(), run: this.#run };
    if (!isDeepStrictEqual(now, this.#last)) {
      this.#last = now;
      this.#revision += 1;
      for (const { output } of this.#followers) output.write({ ...now, turn: this.#revision });
    }
    return { ...now, turn: this.#revision };
  }

  #offer(): Offer {
    const offer = this.#deps.offer();
    if (this.#drain !== undefined && this.#deps.clock() > this.#drain.lapsesAt) this.#drain = undefined;
    if (this.#drain === undefined) return offer;
    const { scope, pausedAt } = this.#drain;
    const drained = (access: Access): Access => {
      if (!isUsable(access)) return access;
      return pausedAt === undefined ? 'draining' : 'paused';
    };
    const primary = drained(offer.primary);
    if (scope === 'primary') return { ...offer, primary, keepsReads: true };
    const { coWriter, replica, currentReplica } = offer;
    return {
      ...offer,
      primary,
      coWriter: drained(coWriter),
      replica: drained(replica),
      ...(currentReplica && { currentReplica: drained(currentReplica) }),
    };
  }

  drainPrimary(): boolean {
    const now = this.#deps.clock();
    this.#drain ??= { scope: 'primary', since: now, lapsesAt: Infinity };
    const drain = this.#drain;
    if (drain.scope === 'primary') drain.lapsesAt = Infinity;
    const isOver = this.#advance(drain);
    // From here on the server may reject writes, so the drain lasts until it is resumed.
    if (!isOver && drain.scope === 'primary') drain.lapsesAt = now + DRAIN_TIMING.lapse;
    return isOver;
  }

  resumePrimary(): void {
    if (this.#drain?.scope === 'primary') this.resume();
  }

  /** Resolves when the sessions of every role have left or are paused. That lasts until `resume`. */
  async drainServer(): Promise<void> {
    if (this.#drain?.scope !== 'server')
      this.#drain = { scope: 'server', since: this.#deps.clock(), lapsesAt: Infinity };
    while (this.#drain !== undefined && !this.#advance(this.#drain)) await sleep(DRAIN_TIMING.poll);
  }

  resume(): void {
    if (this.#drain === undefined) return;
    this.#drain = undefined;
    this.publish();
  }

  /** Moves a drain on, and returns whether every proxy has stopped sending statements. */
  #advance(drain: Drain): boolean {
    const now = this.#deps.clock();
    const followers = [...this.#followers];
    if (drain.pausedAt === undefined) {
      const { turn: revision } = this.publish();
      const isBusy = ({ report: { seen, settled } }: Follower): boolean =>
        settled < revision && (seen >= revision || now - drain.since < DRAIN_TIMING.response);
      if (followers.some(isBusy) && now - drain.since < DRAIN_TIMING.limit) return false;
      drain.pausedAt = now;
    }
    const { turn: revision } = this.publish();
    const isRecent = now - drain.pausedAt < DRAIN_TIMING.response;
    return !followers.some(
      ({ report, leasedUntil }) => report.seen < revision && leasedUntil > now && isRecent,
    );
  }

  /** Resolves when no proxy may send a statement to this server as the primary. Call it after the server has stopped being that. */
  async withdrawn(): Promise<void> {
    const { turn: revision } = this.publish();
    const mayBeUsed = (now: number): boolean =>
      this.#lostLeasesUntil > now ||
      [...this.#followers].some(({ report, leasedUntil }) => report.seen < revision && leasedUntil > now);
    while (mayBeUsed(this.#deps.clock())) await sleep(DRAIN_TIMING.poll);
  }
}

export function isUsable(access: Access): boolean {
  return access === 'open' || access === 'full' || access === 'draining';
}

/** No other server can replace a single one, so a slow agent need not stop its sessions. In ms. */
const SINGLE_LEASE = 3_600_000;
/** Its sessions move to the agent at a new address when the one at the former has been silent for this many ms. */
const SINGLE_TIMEOUT = 2_000;

/** Returns the feed of a database's only server. */
export function singleServerFeed(
  server: () => { readonly port: number; readonly access: Access },
  clock: () => number,
): UpdateFeed {
  return new UpdateFeed({
    offer: () => ({ primary: server().access, coWriter: 'closed', replica: 'closed', epoch: 0 }),
    about: () => ({ port: server().port, peers: [], timeout: SINGLE_TIMEOUT }),
    writeLease: () => SINGLE_LEASE,
    clock,
  });
}
