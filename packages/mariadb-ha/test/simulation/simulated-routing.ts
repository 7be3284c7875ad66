/** An agent's real routing updates for the SQL proxies, and the simulated connection over which a proxy follows them. */
import { PassThrough } from 'node:stream';
import { MemberRouting } from '../../src/agent/member-routing.ts';
import { replicaAccess } from '../../src/agent/proxy-checks.ts';
import type { LeaseKeeper } from '../../src/cluster/lease-keeper.ts';
import type { ClusterMember } from '../../src/cluster/member.ts';
import { DEFAULT_TIMEOUT } from '../../src/cluster/timeouts.ts';
import type { UpdateFeed } from '@holdfast/sql-proxy/agent';
import type { RoutingUpdate, Report } from '@holdfast/sql-proxy/testing';
import type { SimulatedProcess, VirtualTime } from '@holdfast/testing/virtual-time';

/** The interval at which a message is sent again while the network is cut, in ms. */
const RETRANSMIT = 50;

export interface RoutingContext {
  readonly time: VirtualTime;
  readonly self: string;
  readonly process: SimulatedProcess;
  readonly member: () => ClusterMember;
  readonly keeper: () => LeaseKeeper;
  readonly server: () => { readonly isAlive: boolean; readonly runId: string } | undefined;
}

/** It belongs to one run of an agent. */
export class SimulatedRouting {
  readonly process: SimulatedProcess;
  readonly feed: UpdateFeed;
  readonly calls = new Set<UpdatesCall>();
  readonly #context: RoutingContext;
  readonly #routing: MemberRouting;
  #isStopping = false;

  constructor(context: RoutingContext) {
    const { time, self, member, keeper, server } = context;
    const replica = { differs: false, noteLag: () => 0, recentState: () => member().state() };
    this.#routing = new MemberRouting({
      self,
      member,
      keeper,
      members: () => [],
      coWriter: () => member().coWriter ?? 'down',
      checkReplica: () => replicaAccess(replica),
      runId: () => (server()?.isAlive === true ? server()?.runId : undefined),
      failoverTimeout: DEFAULT_TIMEOUT,
      staleReads: false,
      clock: () => time.now,
    });
    this.#context = context;
    this.process = context.process;
    this.feed = this.#routing.feed;
  }

  start(): void {
    void this.#routing.run(new AbortController().signal);
  }

  get acceptsWrites(): boolean {
    return this.process.isAlive && this.#context.member().acceptsWrites;
  }

  /** It is the primary, and has no reason to keep sessions waiting. */
  get isServing(): boolean {
    const isChanging = this.#isStopping || this.#context.keeper().lease?.wanted !== null;
    return this.acceptsWrites && !this.process.isFrozen && !isChanging;
  }

  /** The connections of an agent that has exited are closed, unless its host has gone too. */
  onExit(isNoticed: boolean): void {
    if (isNoticed) for (const call of this.calls) call.reset();
    this.calls.clear();
  }

  drainServer(): Promise<void> {
    this.#isStopping = true;
    return this.feed.drainServer();
  }

  resume(): void {
    this.#isStopping = false;
    this.feed.resume();
  }
}

export interface UpdatesPath {
  readonly time: VirtualTime;
  readonly proxy: SimulatedProcess;
  readonly latency: () => number;
  readonly isCut: (direction: 'reports' | 'updates') => boolean;
}

/** A TCP connection: messages keep their order, and wait while the network is cut or their receiver is frozen. */
export class UpdatesCall {
  readonly updates = new PassThrough({ objectMode: true });
  readonly #reports = new PassThrough({ objectMode: true });
  readonly #over = new AbortController();
  readonly #agent: SimulatedRouting | undefined;
  readonly #time: VirtualTime;
  readonly #toAgent: (act: () => void) => void;
  readonly #toProxy: (act: () => void) => void;
  #askedAt = 0;

  constructor(
    path: UpdatesPath,
    agent: SimulatedRouting | undefined,
    reports: AsyncIterable<Report>,
    signal: AbortSignal,
  ) {
    const { time, proxy } = path;
    this.#agent = agent;
    this.#time = time;
    this.#toProxy = wire(path, 'updates', (act) => time.after(0, act, proxy));
    this.#toAgent = wire(path, 'reports', (act) => {
      if (agent?.process.isAlive === true && !this.#over.signal.aborted) time.after(0, act, agent.process);
      else this.reset();
    });
    this.#toAgent(() => void this.#serve());
    void this.#send(reports).catch(() => undefined);
    signal.addEventListener('abort', () => {
      this.updates.destroy();
      this.#toAgent(() => this.drop());
    });
  }

  /** The proxy learns that the connection is gone. */
  reset(): void {
    this.#toProxy(() => this.updates.destroy());
  }

  /** The agent's end is closed, and the proxy is not told. */
  drop(): void {
    this.#agent?.calls.delete(this);
    this.#over.abort();
    this.#reports.destroy();
  }

  /** @param _waited the ms since the proxy's last request, for a broken variant */
  deliver(update: RoutingUpdate, _waited: number): void {
    this.updates.write(update);
  }

  async #send(reports: AsyncIterable<Report>): Promise<void> {
    for await (const report of reports) {
      if (report.asks === true) this.#askedAt = this.#time.now;
      this.#toAgent(() => this.#reports.write(report));
    }
  }

  async #serve(): Promise<void> {
    this.#agent?.calls.add(this);
    try {
      for await (const update of this.#agent?.feed.follow(this.#reports, this.#over.signal) ?? [])
        this.#toProxy(() => this.deliver(update, this.#time.now - this.#askedAt));
    } catch {
      // The feed destroys its stream when the call is over.
    }
  }
}

/** Returns a function that sends a message in one direction. */
function wire(
  { time, latency, isCut }: UpdatesPath,
  direction: 'reports' | 'updates',
  handOver: (act: () => void) => void,
): (act: () => void) => void {
  const onWay: (() => void)[] = [];
  const arrived: (() => void)[] = [];
  const arrive = (): void => {
    if (isCut(direction)) {
      time.after(RETRANSMIT, arrive, time.world);
      return;
    }
    for (const act of onWay.splice(0)) {
      arrived.push(act);
      handOver(() => arrived.shift()?.());
    }
  };
  return (act) => {
    onWay.push(act);
    if (onWay.length === 1) time.after(latency(), arrive, time.world);
  };
}
