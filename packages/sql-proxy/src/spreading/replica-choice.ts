/** Gives a spreading session a connection to a replica while it reads, and takes it away when the replica is no longer the right one. */
import { spreadUser } from '@holdfast/mariadb/accounts';
import type { Login } from '../protocol/handshake.ts';
import { isOneOfSeveral, type Route } from '../routing/route-table.ts';
import type { SessionHost, SessionView } from '../session-host.ts';
import type { Reported } from '../state/last-results.ts';
import type { Reason } from './places.ts';
import { ReplicaLink } from './replica-link.ts';

/** All values are in ms. */
const TIMING = {
  /** The connection is given up when it has had no read for this long. */
  idle: 10_000,
  /** How often a session looks for a replica with fewer sessions. */
  rebalance: 1_000,
  /** The pause after a replica has refused the login, for example because its agent has not created the account yet. */
  refused: 1_000,
  /** The longest wait for a login and for the barrier. The primary then gets the read. */
  patience: 1_000,
} as const;

export class ReplicaChoice {
  readonly #session: SessionView;
  readonly #host: SessionHost;
  readonly #hasResults: () => boolean;
  readonly #login: Login;
  #link: ReplicaLink | undefined;
  /** The results of the last read, once its connection is gone. */
  #results: Promise<Reported | undefined> | undefined;
  #giveUp: (() => void) | undefined;
  #usedAt = 0;
  #balancedAt = 0;
  /** A transaction is open on the replica. */
  isPinned = false;

  /** @param hasResults returns whether the last read's results may still be needed */
  constructor(session: SessionView, host: SessionHost, hasResults: () => boolean) {
    this.#session = session;
    this.#host = host;
    this.#hasResults = hasResults;
    this.#login = { ...session.login, user: spreadUser(session.login.user) };
  }

  get link(): ReplicaLink | undefined {
    return this.#link;
  }

  /** Whether the connection still has the results of the last read. */
  get hasResults(): boolean {
    return this.#link !== undefined && this.#results === undefined;
  }

  get login(): Login {
    return this.#login;
  }

  /**
   * The primary takes its share of the reads, but only of sessions that are there anyway. One that comes from a replica would first have to
   * wait for the primary's commits.
   */
  reasonToStay(primary: Route): Reason | undefined {
    const route = this.#link?.server.route ?? this.#choose();
    if (route === undefined || route === primary) return 'unavailable';
    return !this.#session.hasReadAhead && primary.running < route.running ? 'share' : undefined;
  }

  #choose(): Route | undefined {
    const route = this.#host.routes.choose('reads');
    const isRefusing = route !== undefined && this.#host.clock() < route.refusesSpreadUntil;
    return route !== undefined && isOneOfSeveral(route, 'reads') && !isRefusing ? route : undefined;
  }

  /** Returns the connection once its server has every acknowledged write, or undefined if that would take long. */
  async current(): Promise<ReplicaLink | undefined> {
    const route = this.#link?.server.route ?? this.#choose();
    if (route === undefined || !this.#isWanted(route, true)) return undefined;
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const timer = this.#link === undefined ? setTimeout(resolve, TIMING.patience, false) : undefined;
    this.#giveUp = () => resolve(false);
    const loggingIn = this.#link === undefined ? this.#open(route) : undefined;
    const link = this.#link;
    const passing = this.#host.passBarrier(this.#login, route);
    void (loggingIn?.then((isIn) => isIn && passing) ?? passing).then(resolve);
    const isCurrent = await promise;
    clearTimeout(timer);
    this.#giveUp = undefined;
    if (link?.server.isLoggedIn === false) link.server.cut('it has not logged in');
    return isCurrent && link === this.#link ? link : undefined;
  }

  async #open(route: Route): Promise<boolean> {
    const host = this.#host;
    const server = host.spares.take(route, this.#login) ?? host.connect(route);
    const link = new ReplicaLink(server, () => {
      if (this.#link !== link) return;
      this.#link = undefined;
      this.#results ??= Promise.resolve(undefined);
      this.#giveUp?.();
    });
    this.#link = link;
    this.#balancedAt = host.clock();
    try {
      await host.logIn(server, this.#login);
      return true;
    } catch {
      route.refusesSpreadUntil = host.clock() + TIMING.refused;
      return false;
    }
  }

  /** A route whose agent has yet to confirm it will do, because the barrier asks the server itself. */
  #isWanted(route: Route, isActive: boolean): boolean {
    const verdict = this.#host.routes.verdict(route, 'reads', isActive);
    const access = route.update?.currentReplica ?? route.update?.replica;
    return (verdict === 'use' || verdict === 'wait') && access === 'open' && !route.isBehind;
  }

  onAnswered(): void {
    this.#results = undefined;
  }

  onReadEnd(): void {
    this.#usedAt = this.#host.clock();
  }

  /** Returns the results of the last read, or undefined if they are lost. */
  results(): Promise<Reported | undefined> {
    return this.#results ?? this.#link?.results() ?? Promise.resolve(undefined);
  }

  /** Returns whether a drain of this server has to wait for the session. */
  isLeaving(route: Route): boolean {
    return this.#link?.server.route === route && !this.#isWanted(route, false);
  }

  /** Called when the routes may have changed. */
  reconsider(): void {
    const server = this.#link?.server;
    if (server === undefined) return;
    const isActive = this.isPinned || this.#session.phase === 'working';
    const verdict = this.#host.routes.verdict(server.route, 'reads', isActive);
    if (typeof verdict === 'object') server.cut(verdict.cut);
    else if (!this.#isWanted(server.route, false)) this.#giveUp?.();
  }

  onIdle(): void {
    const route = this.#link?.server.route;
    if (route === undefined || this.isPinned) return;
    const now = this.#host.clock();
    if (now - this.#usedAt > TIMING.idle || !this.#isWanted(route, false)) return this.#leave();
    if (now - this.#balancedAt < TIMING.rebalance) return;
    this.#balancedAt = now;
    if ((this.#choose()?.sessions ?? Infinity) + 1 < route.sessions) this.#leave();
  }

  #leave(): void {
    const link = this.#link;
    if (link === undefined) return;
    this.#link = undefined;
    if (this.#hasResults()) this.#results ??= link.results();
    // It no longer counts when the next session chooses.
    link.server.setAside(true);
    void Promise.resolve(this.#results).then(() => link.server.close(true));
    this.#host.onSessionLeft();
  }

  /** @param isClean whether the client has left while it had no command */
  close(isClean: boolean): void {
    const server = this.#link?.server;
    this.#link = undefined;
    if (server === undefined) return;
    if (isClean) this.#host.spares.add(server, this.#login);
    else server.cut('its client has gone');
    this.#giveUp?.();
  }
}
