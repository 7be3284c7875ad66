/** A member's agent, with the real decision code and simulated surroundings. */
import { ProxyRoutes } from '../../src/agent/proxy-routes.ts';
import { LeaseKeeper } from '../../src/cluster/lease-keeper.ts';
import type { LeaseStore } from '../../src/cluster/lease-store.ts';
import { ReplicationMember } from '../../src/replication/replication-member.ts';
import type { Generation } from '../../src/cluster/lease.ts';
import type { MemberDependencies } from '../../src/cluster/member-dependencies.ts';
import type { ClusterMember, MemberAddress, MemberServer, MemberState } from '../../src/cluster/member.ts';
import { DEFAULT_TIMEOUT } from '../../src/cluster/timeouts.ts';
import type { ServerSession } from '@holdfast/mariadb';
import type { Random } from '@holdfast/testing/random';
import { SimulatedData } from './simulated-data.ts';
import { SimulatedMariadb, type Surroundings } from './simulated-mariadb.ts';
import { SimulatedRouting } from './simulated-routing.ts';
import type { SqlServer } from './simulated-sql-proxy.ts';
import { SimulatedSession } from './simulated-session.ts';
import { SimulatedProcess, type VirtualTime } from '@holdfast/testing/virtual-time';

/** How long another agent may take to respond, in ms. */
const ANSWER_TIMEOUT = 300;

export interface AgentSurroundings extends Surroundings {
  readonly random: Random;
  readonly store: (from: number) => LeaseStore;
  readonly agents: readonly SimulatedAgent[];
  /** On one machine a server's exit is visible. Otherwise only its agent's is. */
  readonly isOneMachine: boolean;
  readonly say: (line: string) => void;
}

/** What the proxies and the other agents see of a member. */
export type MemberView = Pick<ClusterMember, 'acceptsWrites' | 'mayDonate' | 'state'>;

export class SimulatedAgent {
  /** The work between a clone's snapshot and its start, which by default takes no time. */
  prepareClone: (() => Promise<void>) | undefined;
  readonly number: number;
  readonly address: MemberAddress;
  readonly #about: AgentSurroundings;
  process = new SimulatedProcess();
  data = new SimulatedData();
  server: SimulatedMariadb | undefined;
  routing: SimulatedRouting | undefined;
  #member: MemberView | undefined;
  #keeper: LeaseKeeper | undefined;
  #proxies: ProxyRoutes | undefined;

  constructor(number: number, about: AgentSurroundings) {
    this.number = number;
    this.#about = about;
    this.address = { id: `db-${number}`, host: `host-${number}`, port: 3306 };
    this.process.isAlive = false;
  }

  /** Its server, while other members may clone it. */
  get donor(): SimulatedMariadb | undefined {
    return this.#member?.mayDonate === true ? this.server : undefined;
  }

  get sqlServer(): SqlServer | undefined {
    return this.server;
  }

  /** Responds to a proxy's health check for the primary. */
  tell(proxy: string): boolean {
    const belongsHere = this.#member?.acceptsWrites === true;
    this.#proxies?.recordCheck(proxy, belongsHere);
    return belongsHere;
  }

  start(): void {
    if (this.process.isAlive) return;
    this.process = new SimulatedProcess();
    const { time } = this.#about;
    time.as(this.process, () => {
      const started = time.now;
      const proxies = new ProxyRoutes(() => time.now - started);
      this.#proxies = proxies;
      this.#member = this.launch(proxies);
      this.routing?.start();
    });
  }

  protected launch(proxies: ProxyRoutes): MemberView {
    const keeper = this.newKeeper({ topology: 'replication', restore: 0 });
    const routing = this.newRouting(
      () => member,
      () => keeper,
    );
    const member: ClusterMember = this.newReplicationMember({
      ...this.dependencies(proxies, routing),
      keeper,
    });
    void member.run(new AbortController().signal);
    return member;
  }

  protected newRouting(member: () => ClusterMember, keeper: () => LeaseKeeper): SimulatedRouting {
    const { time } = this.#about;
    const { process, address } = this;
    this.routing = new SimulatedRouting({
      time,
      process,
      self: address.id,
      member,
      keeper,
      server: () => this.sqlServer,
    });
    return this.routing;
  }

  /** Kills the agent, and with it its server. */
  kill(): void {
    this.process.isAlive = false;
    this.server?.kill();
    this.routing?.onExit(this.#about.random.next() < 0.7);
  }

  /** A relay log is not synced, so a crash of the host loses it, and what a relaxed server has not flushed. */
  crashHost(): void {
    this.kill();
    Object.assign(this.data, { relay: [], hasLostPower: true }).loseUnsynced(this.#about.random);
  }

  protected newKeeper(generation: Generation): LeaseKeeper {
    const { time, store } = this.#about;
    const timing = { clock: () => time.now, baseTimeout: DEFAULT_TIMEOUT };
    this.#keeper = new LeaseKeeper({
      self: this.address.id,
      store: store(this.number),
      generation,
      ...timing,
    });
    return this.#keeper;
  }

  protected newReplicationMember(shared: MemberDependencies): ReplicationMember {
    const { agents } = this.#about;
    const fetchRunning = async (member: MemberAddress): Promise<MemberState | undefined> => {
      const state = await shared.fetchState(member);
      return state?.life === undefined ? undefined : state;
    };
    return new ReplicationMember({
      ...shared,
      writesAlone: false,
      heartbeat: account('holdfast-heartbeat'),
      replicaAccounts: () => agents.map(({ address }) => `holdfast-replica-${address.id}`),
      upstream: async ({ id: _id, ...address }) => ({
        ...address,
        ...account(`holdfast-replica-${this.address.id}`),
      }),
      server: this.replicationServer(),
      blockers: { check: () => undefined },
      fetchRunning,
      logged: async (member) => {
        if ((await fetchRunning(member)) === undefined) throw new Error(`${member.id} does not respond`);
        return agents.find(({ address }) => address.id === member.id)?.data.logged ?? '';
      },
    });
  }

  protected dependencies(
    proxies: ProxyRoutes,
    { feed }: SimulatedRouting,
  ): Omit<MemberDependencies, 'keeper'> {
    const { time, agents, isOneMachine, isReached, say } = this.#about;
    const { process } = this;
    const others = agents.filter((agent) => agent !== this);
    const agentOf = ({ id }: MemberAddress): SimulatedAgent | undefined =>
      others.find(({ address }) => address.id === id);
    return {
      self: this.address,
      others: others.map(({ address }) => address),
      order: agents.map(({ address }) => address.id),
      admin: account('holdfast'),
      fetchState: async (member) => agentOf(member)?.answer(this),
      hasExited: async (member) => {
        const other = agentOf(member);
        if (other === undefined) return false;
        if (isOneMachine) return other.server?.isAlive === false;
        return isReached(this.number, other.number) && !other.process.isAlive;
      },
      watchExit: (member, signal) =>
        new Promise((resolve) => {
          const other = agentOf(member);
          const tell = (): void => {
            // A partition loses the event for good.
            if (isReached(this.number, other?.number ?? 0)) time.after(1, () => resolve(), process);
          };
          const server = other?.server;
          if (server?.isAlive !== true) return tell();
          server.onExit.add(tell);
          signal.addEventListener('abort', () => server.onExit.delete(tell));
        }),
      agreement: async () => ({ kind: 'agrees' }),
      isStopping: () => false,
      hasUncomparedValues: async () => false,
      withdrawn: async () => {
        await Promise.all([proxies.withdrawn(), feed.withdrawn()]);
      },
      clients: feed,
      clock: () => time.now,
      log: (line) => say(`${this.address.id}: ${line}`),
    };
  }

  /** Returns its state to another member, or undefined on a timeout. */
  async answer(asking: SimulatedAgent): Promise<MemberState | undefined> {
    const { time, latency, isReached } = this.#about;
    const member = this.#member;
    return new Promise((resolve) => {
      const reply = (state?: MemberState): void => void time.after(0, () => resolve(state), asking.process);
      const { isAlive } = this.process;
      if (!isAlive || member === undefined || !isReached(asking.number, this.number)) {
        time.after(isAlive ? ANSWER_TIMEOUT : 1, reply, time.world);
        return;
      }
      const limit = time.after(ANSWER_TIMEOUT, reply, time.world);
      const ask = async (): Promise<void> => {
        const state = await member.state();
        time.after(
          latency(),
          () => {
            if (limit.isOver || !isReached(asking.number, this.number)) return;
            limit.isOver = true;
            reply(state);
          },
          time.world,
        );
      };
      time.after(latency(), ask, this.process);
    });
  }

  protected replicationServer(): MemberServer {
    const { time, random } = this.#about;
    const { process } = this;
    const own = (): SimulatedMariadb | undefined => (process.isAlive ? this.server : undefined);
    const dataNow = (): SimulatedData => this.data;
    const over = (): Promise<void> =>
      new Promise((resolve) => {
        const server = own();
        if (server?.isAlive === true) server.onExit.add(() => time.after(1, () => resolve(), process));
        else resolve();
      });
    let damage: string | undefined;
    return {
      obstacle: undefined,
      get isRunning() {
        return own()?.isAlive === true;
      },
      get ended() {
        return over();
      },
      kill: () => own()?.kill(),
      start: async (as, runId) => {
        // The restart is often faster than a proxy notices the outage.
        await pause(time, 5 + 550 * random.next() ** 3);
        if (dataNow().isFull) throw new Error('ENOSPC: no space left on device');
        if (dataNow().isCorrupt) throw new Error((damage = 'the data is damaged'));
        this.#startServer(as, runId);
      },
      connect: async ({ user }, timeout) => {
        const server = own();
        if (server?.isAlive !== true) throw new Error('there is no server');
        return new SimulatedSession(server, time, { user, timeout }) as unknown as ServerSession;
      },
      replay: async () => {
        const data = dataNow();
        const rest = data.relay.filter(({ sequence }) => sequence > data.log.length);
        // The files that held the transactions in between have been deleted.
        if (rest.length > 0 && rest[0]?.sequence !== data.log.length + 1) throw new Error('it begins later');
        if (rest.length > 0) data.willCommit(false);
        data.log.push(...rest);
        data.committed = data.log.length;
        data.relay = [];
        if (data.hasLostPower) throw new Error('its host has crashed since');
      },
      describe: async () => {
        const { isThere: hasData, history, epoch } = dataNow();
        return { hasData, history, epoch, damage };
      },
      relaxed: {
        read: async () => dataNow().relaxedRun,
        write: async (run) => {
          dataNow().relaxedRun = run;
        },
        clear: async () => {
          if (dataNow().relaxedRun !== undefined) dataNow().sync('log');
          dataNow().relaxedRun = undefined;
        },
        now: async () => ({ boot: '', tables: '' }),
        onNewLog: async () => undefined,
      },
      noteDamage: (found) => (damage = found),
      acceptDamage: () => (damage = undefined),
      hasRoom: async () => !this.data.isFull,
      noteHistory: async (history, epoch) => {
        if (dataNow().isFull) throw new Error('ENOSPC: no space left on device');
        if (history !== null) Object.assign(dataNow(), { history, epoch, hasLostPower: false });
      },
      cloneFrom: async (member) => {
        await this.#clone(member);
        damage = undefined;
      },
    };
  }

  #startServer(as: 'primary' | 'replica', runId: string): void {
    const { data } = this;
    data.isThere = true;
    if (data.hasGap) data.relaxedRun &&= { ...data.relaxedRun, damage: 'it has a gap' };
    data.locked = new Set(this.#about.agents.map(({ address }) => `holdfast-replica-${address.id}`));
    // Unacknowledged transactions are rolled back on a replica, and committed on a primary.
    if (as === 'replica') data.log.length = data.committed;
    else data.committed = data.log.length;
    this.server = new SimulatedMariadb(this.number, runId, data, this.#about);
  }

  /**
   * Waiting writes block a clone. As in unblock-clone.ts, they are released only while no standby could take over without
   * them.
   */
  #freeClone(server: SimulatedMariadb): void {
    if (server.waits > 0 && this.#keeper?.hasStandby === true) throw new Error('the clone was held up');
    server.endWaiting();
  }

  async #clone({ id }: MemberAddress): Promise<void> {
    const { time, random, agents, isReached } = this.#about;
    const from = agents.find(({ address }) => address.id === id);
    const server = from?.donor;
    await pause(time, 200 + 1_500 * random.next());
    const isWhole =
      server?.isAlive === true && !server.process.isFrozen && isReached(this.number, server.number);
    if (from === undefined || server === undefined || !isWhole) throw new Error(`${id} gives no clone`);
    from.#freeClone(server);
    if (this.data.isFull) throw new Error('ENOSPC: no space left on device');
    const data = server.data.clone();
    if (this.prepareClone !== undefined) await this.prepareClone();
    this.data = data;
  }
}

function account(user: string): { user: string; password: string } {
  return { user, password: '' };
}

export function pause(time: VirtualTime, ms: number): Promise<void> {
  return new Promise((resolve) => void time.after(ms, resolve));
}
