/** An agent that runs the real lifecycle of a member, and so changes between replication and Galera and follows restores. */
import type { SeveralServers } from '@holdfast/mariadb/options';
import { MemberLifecycle } from '../../src/agent/member-lifecycle.ts';
import type { ProxyRoutes } from '../../src/agent/proxy-routes.ts';
import type { MemberDependencies } from '../../src/cluster/member-dependencies.ts';
import type { ClusterMember, MemberAddress } from '../../src/cluster/member.ts';
import { GaleraMember } from '../../src/galera/galera-member.ts';
import type { GaleraServer, GaleraStart } from '../../src/galera/galera-server.ts';
import { GALERA } from '../../src/recovery/data-report.ts';
import { connectToNode, SLOW_STEP, startNode, take } from './galera-agent.ts';
import { SimulatedAgent, type AgentSurroundings, type MemberView } from './simulated-agent.ts';
import { SimulatedData, type Transaction } from './simulated-data.ts';
import { GaleraNode, type SimulatedGalera } from './simulated-galera.ts';
import type { SqlServer } from './simulated-sql-proxy.ts';

/** The longest durations of a file operation and of a clean shutdown, in ms. */
const FILE_STEP = 20;
const SHUTDOWN = 300;

/** A Galera cluster, and the transactions that its sequence numbers stand for. */
export interface ClusterWithData {
  readonly cluster: SimulatedGalera;
  readonly logAt: (seqno: number) => Transaction[];
}

export interface ChangingContext extends AgentSurroundings {
  readonly agents: readonly ChangingAgent[];
  /** Whether the file says `writers: all` when it says Galera. */
  readonly isMultiPrimary: boolean;
  readonly clusters: ReadonlyMap<string, ClusterWithData>;
  readonly newCluster: (log: readonly Transaction[]) => ClusterWithData;
  readonly onRestored: (last: Transaction | undefined) => void;
}

export class ChangingAgent extends SimulatedAgent {
  readonly #context: ChangingContext;
  #stop = new AbortController();
  /** The topology in the settings of its next start. */
  desired: SeveralServers = 'replication';
  lifecycle: MemberLifecycle | undefined;
  node: GaleraNode | undefined;
  /** The data of a restore that is committed on its volume and not swapped in yet. */
  restored: SimulatedData | undefined;

  constructor(number: number, context: ChangingContext) {
    super(number, context);
    this.#context = context;
  }

  override get sqlServer(): SqlServer | undefined {
    return this.node?.isAlive === true ? this.node : this.server;
  }

  override kill(): void {
    super.kill();
    this.node?.kill();
  }

  killServer(): void {
    this.server?.kill();
    this.node?.kill();
  }

  /** Stops the agent as SIGTERM does. */
  terminate(): void {
    const stop = this.#stop;
    this.#context.time.after(0, () => stop.abort(), this.process);
  }

  protected override launch(proxies: ProxyRoutes): MemberView {
    const routing = this.newRouting(
      () => lifecycle.member,
      () => lifecycle.keeper,
    );
    const context = this.#context;
    const shared = this.dependencies(proxies, routing);
    const { desired } = this;
    const replication = this.replicationServer();
    const onFiles = <Result>(act: () => Result): Promise<Result> => take(context, FILE_STEP).then(act);
    this.#stop = new AbortController();
    const lifecycle: MemberLifecycle = new MemberLifecycle({
      ...shared,
      self: this.address.id,
      desired,
      isArchived: true,
      server: {
        connect: (account, timeout) =>
          this.node?.isAlive === true
            ? connectToNode(this.node, context)
            : replication.connect(account, timeout),
        kill: () => this.killServer(),
      },
      stopServer: () => this.#shutDown(),
      clients: routing,
      newKeeper: (generation) => this.newKeeper(generation),
      newMember: (topology, keeper) => {
        const deps = { ...shared, keeper, fetchState: (member: MemberAddress) => lifecycle.stateOf(member) };
        return topology === 'galera' ? this.#newGaleraMember(deps, desired) : this.newReplicationMember(deps);
      },
      allows: async () => true,
      pendingRestore: () => onFiles(() => this.restored?.log.at(-1)?.restore),
      abandonRestore: () =>
        onFiles(() => {
          this.restored = undefined;
        }),
      swapInRestore: () => onFiles(() => this.swapInRestore()),
      repair: { isActive: false, reconcile: () => false },
      installRepair: async () => undefined,
      signal: this.#stop.signal,
    });
    this.lifecycle = lifecycle;
    void lifecycle.run().then(async () => {
      await this.#shutDown();
      this.kill();
    });
    return {
      get acceptsWrites() {
        return lifecycle.member.acceptsWrites;
      },
      get mayDonate() {
        return lifecycle.member.mayDonate;
      },
      state: async () => ({ ...(await lifecycle.member.state()), ...lifecycle.report }),
    };
  }

  swapInRestore(): void {
    this.data = this.restored ?? this.data;
    this.restored = undefined;
    this.#context.onRestored(this.data.log.at(-1));
  }

  async #shutDown(): Promise<void> {
    if (this.server?.isAlive !== true && this.node?.isAlive !== true) return;
    await take(this.#context, SHUTDOWN);
    this.server?.kill();
    this.node?.shutDown();
  }

  #newGaleraMember(shared: MemberDependencies, desired: SeveralServers): ClusterMember {
    return new GaleraMember({
      ...shared,
      isMultiPrimary: this.#context.isMultiPrimary && desired === 'galera',
      server: this.#galeraServer(),
      hasExited: async (member) => this.#agentOf(member).node?.isAlive !== true,
      watchExit: async (member) => this.#agentOf(member).node?.ended,
    });
  }

  #agentOf({ id }: MemberAddress): ChangingAgent {
    return this.#context.agents.find(({ address }) => address.id === id) ?? this;
  }

  #galeraServer(): GaleraServer {
    const own = (): GaleraNode | undefined => this.node;
    const process = {
      get isRunning() {
        return own()?.isAlive === true;
      },
      get ended() {
        return own()?.ended;
      },
      kill: () => own()?.kill(),
      describe: async () => ({
        hasData: this.data.isThere,
        history: this.data.history,
        epoch: this.data.epoch,
      }),
      stamp: async (_history: string, epoch: number) => {
        this.data.epoch = epoch;
      },
      connect: () => connectToNode(own(), this.#context),
    };
    const server: Pick<GaleraServer, 'tablesFingerprint' | 'position' | 'run' | 'cloneFrom'> = {
      tablesFingerprint: async () => '',
      position: async () => {
        await take(this.#context, SLOW_STEP);
        return this.data.history === GALERA ? this.data.galera : undefined;
      },
      run: (start) => this.#startNode(start),
      cloneFrom: async (member) => {
        const donor = this.#agentOf(member);
        const { node } = donor;
        await take(this.#context, SLOW_STEP);
        if (node?.isAlive !== true || !node.isPart) throw new Error(`${member.id} gives no clone`);
        node.flush();
        this.data = donor.data.snapshot();
      },
    };
    return { ...server, process } as unknown as GaleraServer;
  }

  /** A start without a position creates a new cluster from whatever the volume holds. */
  #startNode({ begins, position }: GaleraStart): Promise<void> {
    const context = this.#context;
    const { data } = this;
    const { cluster, logAt } = context.clusters.get(position?.uuid ?? '') ?? context.newCluster(data.log);
    Object.assign(data, { isThere: true, history: GALERA, relay: [] });
    this.node = new GaleraNode(cluster, {
      get seqno() {
        return position?.seqno;
      },
      set seqno(seqno: number | undefined) {
        data.galera = { uuid: cluster.uuid, seqno: seqno ?? 0 };
        data.log = logAt(seqno ?? 0);
        data.committed = data.log.length;
      },
    });
    return startNode(this.node, begins, { ...context, cluster });
  }
}

/** As in a real restore, the data continues beyond every sequence number that has been used. */
export function restoredData(
  restore: number,
  length: number,
  stamp: Pick<SimulatedData, 'history' | 'epoch'>,
): SimulatedData {
  const data = SimulatedData.foreign(length);
  data.log.push({ sequence: length + 1, server: 1, restore });
  return Object.assign(data, stamp, { committed: data.log.length });
}
