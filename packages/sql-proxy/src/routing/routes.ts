/** Keeps a link to each of the database's agents, and tells the sessions when their routes may have changed. */
import { messageOf, type Log } from '@holdfast/base';
import { hostAndPort } from '@holdfast/base/network';
import { AgentLink } from './agent-link.ts';
import type { AgentAddress, UpdateSource, Role } from './routing-update.ts';
import { choose, isSilent, verdictOf, type Route, type Verdict } from './route-table.ts';

/** A server that has refused a connection gets the next one after this many ms. */
const RETRY_DELAY = 100;

export interface RoutesOptions {
  readonly sourceAt: (agent: AgentAddress) => UpdateSource;
  readonly clock: () => number;
  readonly log: Log;
}

export class Routes {
  readonly #options: RoutesOptions;
  readonly #links = new Map<string, AgentLink>();
  readonly #linkOf = new WeakMap<Route, AgentLink>();
  readonly #failures = new Map<AgentLink, unknown>();
  #routes: readonly Route[] = [];
  #seeds: readonly AgentAddress[] = [];
  #isHeld = false;
  /** Called after any change. */
  onChange = (): void => undefined;

  constructor(options: RoutesOptions) {
    this.#options = options;
  }

  /** Sets the first agents to contact. Their updates name the others. */
  seed(agents: readonly AgentAddress[]): void {
    this.#seeds = agents;
    this.#relink();
    this.onChange();
  }

  /** While it is held, the sessions finish their transactions, leave their servers and wait, whatever the agents offer. */
  hold(isHeld: boolean): void {
    this.#isHeld = isHeld;
    this.onChange();
  }

  /** The hosts of the agents that respond, each agent once. */
  get agentHosts(): string[] {
    const routes = [...this.#links.values()]
      .filter(({ isConnected }) => isConnected)
      .map(({ route }) => route);
    return [...new Map(routes.map(({ update, host }) => [update?.run, host])).values()];
  }

  /** Whether an agent may be missing, so that it is worth looking for more. */
  get isIncomplete(): boolean {
    const links = [...this.#links.values()];
    return !links.some(({ isConnected, route }) => isConnected && route.update?.primary === 'open');
  }

  /** Whether an agent waits for sessions to leave its server. */
  get awaitsReport(): boolean {
    for (const link of this.#links.values()) if (link.awaitsReport) return true;
    return false;
  }

  /** Says why a session may have found no server. */
  get problem(): string {
    if ([...this.#links.values()].some(({ isConnected }) => isConnected))
      return 'no server has confirmed that it is the primary';
    const [failure] = this.#failures.values();
    return `no agent of the database responds${failure === undefined ? '' : ` (${messageOf(failure)})`}`;
  }

  choose(role: Role): Route | undefined {
    if (this.#isHeld) return undefined;
    return choose(this.#routes, role, this.#options.clock());
  }

  /** A session that is going to send something passes `isActive`, which keeps the route confirmed. */
  verdict(route: Route, role: Role, isActive: boolean): Verdict {
    const now = this.#options.clock();
    const link = this.#linkOf.get(route);
    if (isActive || link?.awaitsReport === true) link?.renew(now);
    const verdict = verdictOf(this.#routes, route, role, now);
    return this.#isHeld && (verdict === 'use' || verdict === 'improve') ? 'finish' : verdict;
  }

  /** Returns the primary if its write lease is valid, also while it is drained. It keeps the lease renewed. */
  leasedPrimary(): Route | undefined {
    return this.#routes.find((route) => {
      if (route.update === undefined || route.update.primary === 'closed') return false;
      const verdict = this.verdict(route, 'primary', true);
      return verdict === 'use' || verdict === 'finish';
    });
  }

  /** Returns whether the server's agent responds, and so can end what must not go on there. */
  isSupervised(route: Route): boolean {
    return this.#linkOf.get(route)?.isConnected === true && !isSilent(route, this.#options.clock());
  }

  /** Asks every agent, for a session that waits. */
  renewAll(): void {
    for (const link of this.#links.values()) link.probe(this.#options.clock());
  }

  noteRefusal(route: Route): void {
    route.retryAt = this.#options.clock() + RETRY_DELAY;
  }

  /** @param isLeft returns whether no session has yet to leave this server */
  report(isLeft: (route: Route) => boolean): void {
    for (const link of this.#links.values()) if (link.awaitsReport) link.report(isLeft(link.route));
  }

  close(): void {
    for (const link of this.#links.values()) link.close();
  }

  /** An agent that nobody names any more stays for as long as it responds or has sessions. */
  #relink(): void {
    const connected = [...this.#links.values()].filter(({ isConnected }) => isConnected);
    const named = [...this.#seeds, ...connected.flatMap(({ route }) => route.update?.peers ?? [])];
    const agents = new Map(named.map((agent) => [hostAndPort(agent.host, agent.port), agent]));
    for (const [key, link] of this.#links) {
      if (agents.has(key) || link.isConnected || link.route.sessions > 0) continue;
      link.close();
      this.#links.delete(key);
      this.#failures.delete(link);
    }
    for (const [key, agent] of agents) if (!this.#links.has(key)) this.#links.set(key, this.#link(agent));
    this.#routes = [...this.#links.values()].map(({ route }) => route);
  }

  #link(agent: AgentAddress): AgentLink {
    const { sourceAt, clock, log } = this.#options;
    const name = hostAndPort(agent.host, agent.port);
    const link = new AgentLink({
      host: agent.host,
      source: sourceAt(agent),
      clock,
      onChange: () => {
        this.#failures.delete(link);
        this.#relink();
        this.onChange();
      },
      onFailure: (_, error) => {
        if (!this.#failures.has(link))
          log(`has no news from the agent at ${name}: ${messageOf(error ?? 'it has stopped')}`);
        this.#failures.set(link, error);
        this.#relink();
        this.onChange();
      },
    });
    this.#linkOf.set(link.route, link);
    return link;
  }
}
