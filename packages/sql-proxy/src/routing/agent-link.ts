/** A proxy's side of the routing updates: it follows one agent, and keeps that server's route up to date. */
import { PassThrough } from 'node:stream';
import { sleep } from '@holdfast/base';
import { isUsable } from './update-feed.ts';
import type { RoutingUpdate, UpdateSource, Report } from './routing-update.ts';
import { newRoute, type Route } from './route-table.ts';

/** All values are in ms. */
const TIMING = {
  /** The first and the longest pause before the next attempt to reach the agent. */
  retry: 25,
  longestRetry: 500,
  /** After this long without a response, the connection may be dead although the agent is not. */
  response: 5_000,
  /** A report is repeated this often while a request is open. A host that has lost the connection then resets it. */
  nudge: 400,
  /** How long the update of a replica or a co-writer counts as confirmed. */
  confirmed: 1_000,
  /** The least time between two requests, if the first one got no write lease. */
  askAgain: 50,
} as const;

export interface AgentLinkOptions {
  readonly host: string;
  readonly source: UpdateSource;
  readonly onChange: (link: AgentLink) => void;
  readonly onFailure: (link: AgentLink, error: unknown) => void;
  readonly clock: () => number;
}

export class AgentLink {
  readonly route: Route;
  readonly #options: AgentLinkOptions;
  readonly #end = new AbortController();
  #call: { readonly reports: PassThrough; readonly over: AbortController } | undefined;
  /** When the open request was sent. */
  #askedAt: number | undefined;
  #renewAt = 0;
  #nudgedAt = 0;
  #reported = { seen: 0, settled: 0 };
  /** Whether the agent has responded on the current connection. */
  isConnected = false;

  constructor(options: AgentLinkOptions) {
    this.#options = options;
    this.route = newRoute(options.host);
    void this.#run();
  }

  get awaitsReport(): boolean {
    return this.isConnected && this.#reported.settled !== this.route.update?.turn;
  }

  /** Called for each statement. An idle proxy sends no requests, and a busy one renews its write lease before it expires. */
  renew(now: number): void {
    if (now < this.#renewAt) return;
    if (this.#askedAt !== undefined) {
      if (now - this.#askedAt > TIMING.response) this.#call?.over.abort();
      return;
    }
    this.route.askedAt ??= now;
    if (this.#call === undefined) return;
    this.#askedAt = now;
    this.#call.reports.write({ ...this.#reported, asks: true } satisfies Report);
  }

  /** Called while a session waits. A single server's write lease is long, and its agent may be gone without having closed the connection. */
  probe(now: number): void {
    if (now >= this.route.confirmedUntil) this.#renewAt = 0;
    this.renew(now);
    if (now - Math.max(this.#askedAt ?? now, this.#nudgedAt) < TIMING.nudge) return;
    this.#nudgedAt = now;
    this.#call?.reports.write(this.#reported);
  }

  /** Tells the agent that the proxy has acted on its last update. */
  report(isSettled: boolean): void {
    const seen = this.isConnected ? (this.route.update?.turn ?? 0) : 0;
    const settled = isSettled ? seen : this.#reported.settled;
    if (seen === this.#reported.seen && settled === this.#reported.settled) return;
    this.#reported = { seen, settled };
    this.#call?.reports.write(this.#reported);
  }

  close(): void {
    this.#end.abort();
    this.#call?.over.abort();
    this.route.update = undefined;
  }

  async #run(): Promise<void> {
    const { signal } = this.#end;
    for (
      let pause: number = TIMING.retry;
      !signal.aborted;
      pause = Math.min(2 * pause, TIMING.longestRetry)
    ) {
      const failure = await this.#follow().catch((error: unknown) => error);
      if (signal.aborted) return;
      if (this.isConnected) pause = TIMING.retry;
      this.#disconnect();
      this.#options.onFailure(this, failure);
      await sleep(pause, signal);
    }
  }

  async #follow(): Promise<void> {
    const call = { reports: new PassThrough({ objectMode: true }), over: new AbortController() };
    this.#call = call;
    this.renew(this.#options.clock());
    for await (const update of await this.#options.source.follow(call.reports, call.over.signal))
      if (!this.#end.signal.aborted) this.#receive(update);
  }

  #receive(update: RoutingUpdate): void {
    const { route } = this;
    const now = this.#options.clock();
    const askedAt = this.#askedAt;
    route.update = update;
    route.retryAt = 0;
    this.isConnected = true;
    // Once the proxy has reported this revision, the agent relies on it sending no more statements.
    if (!isUsable(update.primary)) route.leasedUntil = 0;
    if (update.grant !== undefined && askedAt !== undefined) {
      const lasts = update.primary === 'closed' ? TIMING.confirmed : update.grant;
      if (isUsable(update.primary)) route.leasedUntil = askedAt + update.grant;
      route.confirmedUntil = askedAt + TIMING.confirmed;
      route.askedAt = undefined;
      this.#askedAt = undefined;
      this.#renewAt = askedAt + Math.max(lasts / 2, TIMING.askAgain);
    } else {
      this.#renewAt = 0;
      this.renew(now);
    }
    this.#options.onChange(this);
  }

  /** The agent may have been restarted, and then knows nothing of the write leases that it gave out. */
  #disconnect(): void {
    this.#call?.over.abort();
    this.#call?.reports.destroy();
    this.#call = undefined;
    this.#askedAt = undefined;
    this.#renewAt = 0;
    this.isConnected = false;
    this.#reported = { seen: 0, settled: 0 };
    this.route.leasedUntil = 0;
    this.route.confirmedUntil = 0;
    this.route.askedAt ??= this.#options.clock();
  }
}
