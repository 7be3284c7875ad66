/**
 * An agent's side of the news: it tells the SQL proxies what its server offers, and drains their sessions before a planned change.
 * Invariant: a proxy sends a statement to the primary only under a grant, so `withdrawn` knows when none can arrive any more.
 */
import { randomUUID } from 'node:crypto';
import { PassThrough } from 'node:stream';
import { isDeepStrictEqual } from 'node:util';
import { sleep } from '@holdfast/base';
import type { Access, News, NewsSource, Offer, Report } from './news.ts';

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

export interface NewsFeedDependencies {
  /** Returns the offer as it would be without a drain. */
  readonly offer: () => Offer;
  readonly about: () => Pick<News, 'port' | 'peers' | 'timeout'>;
  /** Returns for how many ms from now no other server can become the primary. */
  readonly grant: () => number;
  readonly clock: () => number;
}

interface Follower {
  readonly output: PassThrough;
  report: Report;
  grantedUntil: number;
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

export class NewsFeed implements NewsSource, ClientDrain {
  readonly #deps: NewsFeedDependencies;
  readonly #followers = new Set<Follower>();
  readonly #run = randomUUID();
  #last: Omit<News, 'turn'> | undefined;
  #turn = 0;
  #drain: Drain | undefined;
  /** A proxy whose connection has broken may not know that yet. */
  #lostGrantsUntil = 0;

  constructor(deps: NewsFeedDependencies) {
    this.#deps = deps;
  }

  get hasFollowers(): boolean {
    return this.#followers.size > 0;
  }

  follow(reports: AsyncIterable<Report>, signal: AbortSignal): AsyncIterable<News> {
    const output = new PassThrough({ objectMode: true });
    const follower = { output, report: { seen: 0, settled: 0 }, grantedUntil: 0 };
    const leave = (): void => {
      this.#followers.delete(follower);
      this.#lostGrantsUntil = Math.max(this.#lostGrantsUntil, follower.grantedUntil);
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
      const news = this.publish();
      const grant = isUsable(news.primary) ? this.#deps.grant() : 0;
      follower.grantedUntil = Math.max(follower.grantedUntil, this.#deps.clock() + grant);
      follower.output.write({ ...news, grant });
    }
  }

  /** Tells the proxies if anything has changed, and returns the current news. */
  publish(): News {
    const now = { ...this.#offer(), ...this.#deps.about(), run: this.#run };
    if (!isDeepStrictEqual(now, this.#last)) {
      this.#last = now;
      this.#turn = this.#turn + 1;
      for (const { output } of this.#followers) output.write({ ...now, turn: this.#turn });
    }
    return { ...now, turn: this.#turn };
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
    return { ...offer, primary, coWriter: drained(offer.coWriter), replica: drained(offer.replica) };
  }

  drainPrimary(): boolean {
    const now = this.#deps.clock();
    const drain = (this.#drain ??= { scope: 'primary', since: now, lapsesAt: Infinity });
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

  /** @returns whether no proxy sends anything any more */
  #advance(drain: Drain): boolean {
    const now = this.#deps.clock();
    const followers = [...this.#followers];
    if (drain.pausedAt === undefined) {
      const { turn } = this.publish();
      const isBusy = ({ report: { seen, settled } }: Follower): boolean =>
        settled < turn && (seen >= turn || now - drain.since < DRAIN_TIMING.response);
      if (followers.some(isBusy) && now - drain.since < DRAIN_TIMING.limit) return false;
      drain.pausedAt = now;
    }
    const { turn } = this.publish();
    const isRecent = now - drain.pausedAt < DRAIN_TIMING.response;
    return !followers.some(
      ({ report, grantedUntil }) => report.seen < turn && grantedUntil > now && isRecent,
    );
  }

  /** Resolves when no proxy may send a statement to this server as the primary. Call it after the server has stopped being that. */
  async withdrawn(): Promise<void> {
    const { turn } = this.publish();
    const mayBeUsed = (now: number): boolean =>
      this.#lostGrantsUntil > now ||
      [...this.#followers].some(({ report, grantedUntil }) => report.seen < turn && grantedUntil > now);
    while (mayBeUsed(this.#deps.clock())) await sleep(DRAIN_TIMING.poll);
  }
}

export function isUsable(access: Access): boolean {
  return access === 'open' || access === 'full' || access === 'draining';
}

/** No other server can replace a single one, so a slow agent need not stop its sessions. In ms. */
const SINGLE_GRANT = 3_600_000;
/** Its sessions move to the agent at a new address when the one at the former has been silent for this many ms. */
const SINGLE_TIMEOUT = 2_000;

/** Returns the feed of a database's only server. */
export function singleServerFeed(
  server: () => { readonly port: number; readonly access: Access },
  clock: () => number,
): NewsFeed {
  return new NewsFeed({
    offer: () => ({ primary: server().access, coWriter: 'closed', replica: 'closed', epoch: 0 }),
    about: () => ({ port: server().port, peers: [], timeout: SINGLE_TIMEOUT }),
    grant: () => SINGLE_GRANT,
    clock,
  });
}
