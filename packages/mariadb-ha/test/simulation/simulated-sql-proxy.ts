/**
 * An SQL proxy with the real routing and read barrier. Its sessions follow their verdicts as those of session.ts do, without the protocol. They always
 * reach the servers, so only the fence keeps them from a deposed primary.
 */
import { Routes } from '@holdfast/sql-proxy';
import type { Role } from '@holdfast/sql-proxy/agent';
import {
  isOneOfSeveral,
  needsBarrier,
  ReadBarrier,
  WayBack,
  type Route,
  type Verdict,
} from '@holdfast/sql-proxy/testing';
import { SimulatedProcess, type VirtualTime } from '@holdfast/testing/virtual-time';
import type { Random } from '@holdfast/testing/random';
import { SimulatedBarrierServers } from './simulated-barrier.ts';
import { GaleraNode } from './simulated-galera.ts';
import type { SimulatedLease } from './simulated-lease.ts';
import { SimulatedMariadb } from './simulated-mariadb.ts';
import { UpdatesCall, type SimulatedRouting } from './simulated-routing.ts';

/** All values are in ms. */
const TIMING = {
  /** The intervals at which sessions are reconsidered while one waits, and otherwise. */
  waiting: 50,
  resting: 1_000,
  /** The longest wait beside a healthy primary. It covers the pause before a reconnection, and a round trip. */
  longestWait: 1_200,
  /** Each session has sent a statement within this time while all is well. */
  served: 1_500,
} as const;
const FAULTS = [
  'hangs',
  'hears nothing',
  'hears nobody',
  'does not reach the agent',
  'has lost a connection unawares',
] as const;

export type SqlServer = SimulatedMariadb | GaleraNode;
/** Sends one statement, and calls `done` with its response. */
export type Statement = (server: SqlServer, done: () => void) => void;

export interface ProxiedAgent {
  readonly address: { readonly id: string; readonly host: string };
  readonly routing: SimulatedRouting | undefined;
  readonly sqlServer: SqlServer | undefined;
}

export interface SqlProxyContext {
  readonly time: VirtualTime;
  readonly random: Random;
  readonly store: SimulatedLease;
  readonly agents: readonly ProxiedAgent[];
  readonly say: (line: string) => void;
}

interface Session {
  readonly role: Role;
  statement?: Statement;
  readonly pause: () => number;
  /** Called when the client sends a statement, before the proxy does. */
  readonly begin: () => Statement;
  link?:
    | { readonly route: Route; readonly server: SqlServer; barrier?: 'asked' | 'passed' | undefined }
    | undefined;
  state: 'idle' | 'pending' | 'busy';
  hasOpenWork: boolean;
  /** The number of its last read on a replica. */
  lastReadAhead?: number;
  /** Ends the statement in flight. */
  end?: () => void;
  sentAt: number;
  /** For how many ms it has waited beside a healthy primary. */
  stalled: number;
}

export class SimulatedSqlProxy {
  readonly process = new SimulatedProcess();
  readonly wrong: string[] = [];
  /** What an application would have noticed: connections that were cut, and statements for a read-only primary. */
  readonly errors: string[] = [];
  /** The agents whose updates are held up, and those that get no reports either. */
  readonly unheard = new Set<ProxiedAgent>();
  readonly unreached = new Set<ProxiedAgent>();
  /** While this is set, no transaction ends. */
  holdsTransactions = false;
  readonly #context: SqlProxyContext;
  readonly #routes: Routes;
  readonly #barrier: ReadBarrier;
  readonly #wayBack: WayBack;
  readonly #sessions: Session[] = [];
  #timer: { isOver: boolean; readonly at: number } | undefined;

  constructor(context: SqlProxyContext) {
    const { time, agents } = context;
    this.#context = context;
    this.#routes = new Routes({
      sourceAt: ({ host }) => ({ follow: (...call) => this.#call(this.#agentAt(host), ...call) }),
      clock: () => time.now,
      log: () => undefined,
    });
    const servers = new SimulatedBarrierServers(
      time,
      this.process,
      ({ host }) => this.#agentAt(host).sqlServer,
    );
    this.#barrier = new ReadBarrier(this.#routes, servers);
    this.#wayBack = new WayBack(this.#routes, servers);
    this.#routes.onChange = () => this.#reconsider();
    time.as(this.process, () => {
      this.#routes.seed(agents.map(({ address: { host } }) => ({ host, port: 1 })));
      this.#schedule(TIMING.resting);
    });
  }

  get isServing(): boolean {
    return this.#sessions.every(({ sentAt }) => this.#context.time.now - sentAt < TIMING.served);
  }

  /** Adds a client that sends one statement after the other. */
  connect(role: Role, pause: () => number, begin: () => Statement): void {
    const session: Session = {
      role,
      begin,
      pause,
      state: 'idle',
      hasOpenWork: false,
      sentAt: -Infinity,
      stalled: 0,
    };
    this.#sessions.push(session);
    this.#next(session);
  }

  /** Injects a fault that lasts for this many ms. */
  fail(agent: ProxiedAgent, lasts: number): void {
    const { time, random, agents, say } = this.#context;
    const kind = random.pick(FAULTS);
    say(`the SQL proxy ${kind} (${agent.address.id}), ${lasts} ms`);
    if (kind === 'hangs') time.freeze(this.process, true);
    else for (const one of kind === 'hears nobody' ? agents : [agent]) this.unheard.add(one);
    if (kind === 'does not reach the agent') this.unreached.add(agent);
    if (kind === 'has lost a connection unawares') this.dropCalls(agent);
    time.after(lasts, () => this.heal(), time.world);
  }

  dropCalls({ routing }: ProxiedAgent): void {
    for (const call of routing?.calls ?? []) this.#context.time.after(0, () => call.drop(), routing?.process);
  }

  heal(): void {
    this.#context.time.freeze(this.process, false);
    this.unheard.clear();
    this.unreached.clear();
  }

  #call(
    agent: ProxiedAgent,
    ...[reports, signal]: Parameters<SimulatedRouting['feed']['follow']>
  ): UpdatesCall['updates'] {
    const { time, random } = this.#context;
    const isCut = (direction: string): boolean =>
      (direction === 'updates' ? this.unheard : this.unreached).has(agent);
    const path = { time, proxy: this.process, latency: () => 1 + 4 * random.next(), isCut };
    return new UpdatesCall(path, agent.routing, reports, signal).updates;
  }

  #agentAt(host: string): ProxiedAgent {
    const agent = this.#context.agents.find(({ address }) => address.host === host);
    if (agent === undefined) throw new Error(`no agent at ${host}`);
    return agent;
  }

  #next(session: Session): void {
    session.state = 'idle';
    const begin = (): void => {
      session.state = 'pending';
      session.statement = session.begin();
      this.#advance(session);
    };
    this.#context.time.after(session.pause(), begin, this.process);
  }

  #schedule(delay: number): void {
    const { time } = this.#context;
    if (this.#timer !== undefined && this.#timer.at <= time.now + delay) return;
    if (this.#timer !== undefined) this.#timer.isOver = true;
    this.#timer = time.after(delay, () => this.#tick(), this.process);
  }

  #tick(): void {
    this.#timer = undefined;
    const waiting = this.#sessions.filter(({ state }) => state === 'pending');
    if (waiting.length > 0) this.#routes.renewAll();
    for (const session of waiting) this.#checkWait(session);
    this.#reconsider();
    this.#schedule(TIMING.resting);
  }

  /** A session on a replica or a co-writer also waits out one failover timeout of that agent's silence. */
  #checkWait(session: Session): void {
    const { role, link } = session;
    const primaries = this.#context.agents.filter(({ routing }) => routing?.acceptsWrites === true);
    const isHealthy =
      primaries.length === 1 &&
      primaries.every((one) => one.routing?.isServing === true && !this.unheard.has(one));
    const patience =
      link !== undefined && isOneOfSeveral(link.route, role) ? (link.route.update?.timeout ?? 0) : 0;
    const data = link?.server instanceof SimulatedMariadb ? link.server.data : undefined;
    // A session that may have seen a commit in progress on a replica must wait for it, as its writer does.
    const awaitsCommits =
      this.#hasReadAhead(session) && data !== undefined && data.committed < data.log.length;
    session.stalled = isHealthy && !awaitsCommits ? session.stalled + TIMING.waiting : 0;
    if (session.stalled > TIMING.longestWait + patience)
      this.wrong.push(
        `a session for ${role} waits although ${primaries[0]?.address.id} is a healthy primary`,
      );
  }

  #hasReadAhead({ lastReadAhead = 0 }: Session): boolean {
    return !this.#wayBack.isConfirmed(lastReadAhead);
  }

  #reconsider(): void {
    for (const session of this.#sessions) this.#advance(session);
    this.#barrier.reconsider();
    this.#wayBack.reconsider();
    this.#report();
  }

  #report(): void {
    const stays = ({ role }: Session, route: Route): boolean => {
      const verdict = this.#routes.verdict(route, role, false);
      return verdict === 'use' || verdict === 'improve';
    };
    this.#routes.report((route) =>
      this.#sessions.every((one) => one.link?.route !== route || stays(one, route)),
    );
  }

  #advance(session: Session): void {
    if (session.link?.server.isAlive === false) this.#lose(session, 'its server has exited');
    if (session.state === 'pending') session.link ??= this.#open(session.role);
    const verdict = this.#follow(session);
    if (session.state !== 'pending') return;
    const { link } = session;
    if (link === undefined || verdict === 'wait' || !this.#isCurrent(session, link))
      this.#schedule(TIMING.waiting);
    else this.#send(session, link);
  }

  /** A transaction on a replica that is behind is given up at once, which the real session does after a wait. */
  #isCurrent(session: Session, link: NonNullable<Session['link']>): boolean {
    const isOnReplica = session.role === 'reads' && needsBarrier(link.route);
    if (isOnReplica ? link.barrier === 'passed' : !this.#hasReadAhead(session)) return true;
    if (isOnReplica && link.route.isBehind) session.hasOpenWork = false;
    if (link.barrier === 'asked') return false;
    const { sentAt } = session;
    link.barrier = 'asked';
    const passing = isOnReplica ? this.#barrier.pass(link.route) : this.#wayBack.confirm(link.route);
    void passing.then((hasPassed) => {
      if (session.sentAt !== sentAt) return;
      link.barrier = hasPassed ? 'passed' : undefined;
      if (hasPassed) this.#advance(session);
    });
    return false;
  }

  /** Takes the session off its server if the verdict says so. */
  #follow(session: Session): Verdict | undefined {
    const { link, role, state, hasOpenWork } = session;
    const verdict = link && this.#routes.verdict(link.route, role, state !== 'idle');
    if (typeof verdict === 'object') this.#lose(session, verdict.cut);
    else if ((verdict === 'finish' || verdict === 'improve') && state !== 'busy' && !hasOpenWork)
      this.#leave(session);
    return verdict;
  }

  #open(role: Role): Session['link'] {
    const route = this.#routes.choose(role);
    if (route === undefined) return undefined;
    const server = this.#agentAt(route.host).sqlServer;
    if (server?.isAlive !== true) {
      this.#routes.noteRefusal(route);
      return undefined;
    }
    route.sessions += 1;
    return { route, server };
  }

  #lose(session: Session, reason: string): void {
    this.errors.push(`a session for ${session.role} was cut: ${reason}`);
    this.#leave(session);
    session.end?.();
  }

  #leave(session: Session): void {
    if (session.link !== undefined) session.link.route.sessions -= 1;
    session.link = undefined;
    session.hasOpenWork = false;
    session.stalled = 0;
    this.#report();
  }

  #send(session: Session, link: NonNullable<Session['link']>): void {
    const { time, random } = this.#context;
    const { route, server } = link;
    const isOnReplica = session.role === 'reads' && needsBarrier(route);
    link.barrier = undefined;
    if (session.role !== 'reads' && !isOneOfSeveral(route, session.role)) this.#checkPrimary(route, server);
    session.state = 'busy';
    session.sentAt = time.now;
    session.stalled = 0;
    const end = (): void => {
      if (session.end !== end) return;
      delete session.end;
      if (isOnReplica) session.lastReadAhead = this.#wayBack.noteRead();
      session.hasOpenWork = session.link !== undefined && (this.holdsTransactions || random.next() < 0.3);
      this.#next(session);
      if (session.link !== undefined) this.#follow(session);
    };
    session.end = end;
    session.statement?.(server, () => void time.after(0, end, this.process));
  }

  /** This is the fence. A Galera server outside the primary component rejects every statement by itself. */
  #checkPrimary({ host }: Route, server: SqlServer): void {
    const { agents, store } = this.#context;
    const agent = this.#agentAt(host);
    const named = agents.find(({ address }) => address.id === store.lease.primary);
    if (server.isReadOnly) this.errors.push(`a statement went to ${agent.address.id}, which is read-only`);
    if (server instanceof GaleraNode && !server.isPart) return;
    if (named !== agent && named?.routing?.acceptsWrites === true)
      this.wrong.push(`a statement went to ${agent.address.id} after ${named.address.id} had replaced it`);
  }
}
