/**
 * A deterministic simulation of topology changes and restores under writes, while servers and agents are killed, hang or lose the
 * lease store. Every write must be acknowledged on data that has the previous one, and after a restore on the restored data. Each
 * change must complete on all members without an operator.
 */
import assert from 'node:assert/strict';
import type { SeveralServers } from '@holdfast/mariadb/options';
import { VirtualTime } from '@holdfast/testing/virtual-time';
import { randomFrom, type Random } from '@holdfast/testing/random';
import { ChangingAgent, restoredData, type ChangingContext, type ClusterWithData } from './changing-agent.ts';
import { cutPower } from './power-cut.ts';
import { SimulatedClients } from './simulated-clients.ts';
import type { Transaction } from './simulated-data.ts';
import { SimulatedGalera, UUID } from './simulated-galera.ts';
import { SimulatedLease } from './simulated-lease.ts';
import type { Outcome } from './simulation.ts';

/** How long recovery may take, and the interval at which exited agents are restarted, in ms. */
const RECOVERY_TIMEOUT = 120_000;
const RESTART = 500;
/** The longest delays of a fault after a step of the change, and the durations of a fault, in ms. */
const DELAYS = [10, 100, 1_000];
const DURATIONS = [300, 3_000, 6_000];
/** How long a fault waits for the next step of the change, in ms. */
const NEXT_STEP = 3_000;
/** Restored data begins this many transactions beyond all others. */
const RESTORE_GAP = 2_000;

export async function simulateTopologyChanges(seed: number, count: number): Promise<Outcome> {
  using time = new VirtualTime();
  const simulation = new ChangeSimulation(time, seed);
  return await simulation.run(count, () => simulation.changeTopology());
}

export async function simulateRestores(seed: number, count: number): Promise<Outcome> {
  using time = new VirtualTime();
  const simulation = new ChangeSimulation(time, seed);
  return await simulation.run(count, () => simulation.restore());
}

export async function simulateOvertakenChange(seed: number): Promise<Outcome> {
  using time = new VirtualTime();
  const simulation = new ChangeSimulation(time, seed);
  return await simulation.run(1, () => simulation.overtakeChange());
}

class ChangeSimulation {
  readonly #time: VirtualTime;
  readonly #random: Random;
  readonly #store: SimulatedLease;
  readonly #agents: ChangingAgent[] = [];
  readonly #clients: SimulatedClients;
  readonly #clusters = new Map<string, ClusterWithData>();
  readonly #log: string[] = [];
  #desired: SeveralServers;
  #restores = 0;

  /** Even seeds begin with Galera, and every third seed has `writers: all` there. */
  constructor(time: VirtualTime, seed: number) {
    const random = randomFrom(seed);
    this.#time = time;
    this.#random = random;
    this.#store = new SimulatedLease(time, random);
    this.#desired = seed % 2 === 0 ? 'galera' : 'replication';
    const context: ChangingContext = {
      time,
      random,
      agents: this.#agents,
      isOneMachine: random.next() < 0.5,
      isMultiPrimary: seed % 3 === 0,
      latency: () => 1 + 4 * random.next(),
      isReached: () => true,
      store: (from) => this.#store.for(from),
      serverAt: (_from, key) =>
        this.#agents.find(
          ({ address, server }) => `${address.host} ${address.port}` === key && server?.isAlive,
        )?.server,
      clusters: this.#clusters,
      newCluster: (log) => this.#newCluster([...log]),
      onAcknowledged: (server) => {
        this.#clients.noteAcknowledged(server);
        this.#checkWrite(server.data.log);
      },
      onRestored: (last) => this.#clients.noteRestore(last),
      say: this.#say,
    };
    for (const number of [1, 2, 3])
      this.#agents.push(Object.assign(new ChangingAgent(number, context), { desired: this.#desired }));
    this.#clients = new SimulatedClients({ ...context, store: this.#store, isQuiet: false });
  }

  readonly #say = (line: string): void => void this.#log.push(`${Math.round(this.#time.now)} ${line}`);

  async run(count: number, change: () => Promise<void>): Promise<Outcome> {
    const keepStarting = (): void => {
      for (const agent of this.#agents) agent.start();
      this.#time.after(RESTART, keepStarting, this.#time.world);
    };
    keepStarting();
    await this.#recover();
    for (let left = count; left > 0 && this.#wrong.length === 0; left -= 1) {
      await change();
      for (let faults = this.#random.pick([0, 1, 1, 2]); faults > 0; faults -= 1) await this.#injectFault();
      await this.#recover();
    }
    const { acknowledged } = this.#clients;
    const said = (): string => this.#log.join('\n');
    return { wrong: this.#wrong, acknowledged, changes: this.#store.lease.epoch, storageFaults: 0, said };
  }

  /** Restarts the agents one after another with the other topology, as both platforms do. */
  async changeTopology(): Promise<void> {
    this.#desired = this.#desired === 'galera' ? 'replication' : 'galera';
    this.#say(`the file says ${this.#desired}`);
    const left = new Set(this.#agents);
    while (left.size > 0) {
      const agent = this.#random.pick([...left]);
      const { process } = agent;
      left.delete(agent);
      agent.desired = this.#desired;
      agent.terminate();
      await this.#until(RECOVERY_TIMEOUT, () => agent.process !== process);
      if (left.size > 0) await this.#until(RECOVERY_TIMEOUT, () => this.#isHealthy);
    }
  }

  /** The primary hangs as it stops its member to commit the change, and wakes up to the lease of its successor. */
  async overtakeChange(): Promise<void> {
    const time = this.#time;
    const store = this.#store;
    await this.changeTopology();
    const primary = (): ChangingAgent | undefined =>
      this.#agents.find(({ address }) => address.id === store.lease.primary);
    await this.#until(RECOVERY_TIMEOUT, () => primary()?.lifecycle?.stopped.aborted === true);
    const agent = primary();
    const keeper = agent?.lifecycle?.keeper;
    assert.ok(agent && keeper && store.lease.topology !== this.#desired, 'the race was not staged');
    time.freeze(agent.process, true);
    await this.#until(RECOVERY_TIMEOUT, () => primary() !== agent && store.lease.state === 'active');
    // This stands for a write that was in flight. It fails, and its response has the current lease.
    void time.as(time.world, () => keeper.change({}, keeper.lease ?? store.lease));
    await this.#until(RESTART);
    time.freeze(agent.process, false);
    const { epoch, primary: successor } = store.lease;
    store.unreached.add(primary()?.number ?? 0);
    await this.#until(RESTART);
    if (store.lease.epoch > epoch && store.lease.primary === successor)
      this.#clients.wrong.push('a former primary has committed the change');
    store.unreached.clear();
  }

  /** Commits restored data on the primary's volume, as the last step of the command does. */
  async restore(): Promise<void> {
    const primary = (): ChangingAgent | undefined =>
      this.#agents.find(({ process, lifecycle }) => process.isAlive && lifecycle?.member.acceptsWrites);
    await this.#until(RECOVERY_TIMEOUT, () => primary() !== undefined);
    const agent = primary();
    const { history, epoch } = this.#store.lease;
    if (agent === undefined) return;
    this.#restores += 1;
    this.#say(`${agent.address.id}: restore ${this.#restores} is committed`);
    const length = agent.data.log.length + RESTORE_GAP;
    agent.restored = restoredData(this.#restores, length, { history: history ?? undefined, epoch });
  }

  get #wrong(): string[] {
    const { question } = this.#store;
    return [
      ...this.#clients.wrong,
      ...[...this.#clusters.values()].flatMap(({ cluster }) => cluster.wrong),
      ...(question === undefined ? [] : [`it asks without need: ${question}`]),
    ];
  }

  #newCluster(log: Transaction[]): ClusterWithData {
    // The cluster outlives the agent that bootstraps it.
    const cluster = this.#time.as(this.#time.world, () => new SimulatedGalera(this.#time, this.#random));
    cluster.uuid = UUID.slice(0, -4) + String(this.#clusters.size).padStart(4, '0');
    const seqnos = log.map(() => 0);
    const { restore } = this.#store.lease;
    cluster.onWrite = () => {
      const write = { sequence: log.length + 1, server: 0 };
      log.push(write);
      seqnos.push(cluster.seqno);
      // With `writers: all` the other members write until they see the restore, which discards those writes as it is meant to.
      if (restore < this.#store.lease.restore && this.#clients.latest?.restore !== undefined) return;
      this.#checkWrite(log);
      this.#clients.note(write);
    };
    const created = {
      cluster,
      logAt: (seqno: number) => log.slice(0, seqnos.findLastIndex((one) => one <= seqno) + 1),
    };
    this.#clusters.set(cluster.uuid, created);
    return created;
  }

  #checkWrite(log: readonly Transaction[]): void {
    const { latest, wrong } = this.#clients;
    if (latest === undefined || has(log, latest)) return;
    wrong.push(
      latest.restore === undefined
        ? `write ${latest.sequence} was acknowledged, and the database continues without it`
        : `the database continues without the data of restore ${latest.restore}`,
    );
  }

  /** Most faults closely follow a change of the lease, because the states between two are too short to be hit by chance. */
  async #injectFault(): Promise<void> {
    const time = this.#time;
    const random = this.#random;
    const store = this.#store;
    const step = (): string => `${store.lease.epoch} ${store.lease.state} ${store.lease.standby?.life}`;
    const before = step();
    if (random.next() < 0.6) await this.#until(NEXT_STEP, () => step() !== before);
    await this.#until(random.next() * random.pick(DELAYS));
    const primary = this.#agents.filter(({ address }) => address.id === store.lease.primary);
    const agent = random.pick([...this.#agents, ...primary, ...primary]);
    const duration = random.pick(DURATIONS);
    const { process, number } = agent;
    if (random.next() < 0.4) this.#clients.proxy.fail(agent, random.pick(DURATIONS));
    const faults: Readonly<Record<string, () => unknown>> = {
      'its server is killed': () => agent.killServer(),
      'its agent is killed': () => agent.kill(),
      'its agent hangs': () => {
        time.freeze(process, true);
        time.after(duration, () => time.freeze(process, false));
      },
      'it does not reach the lease': () => {
        store.unreached.add(number);
        time.after(duration, () => store.unreached.delete(number));
      },
      'it is the target of a switchover': () =>
        store.lease.state === 'active' &&
        store.lease.blocked === null &&
        store.change({ wanted: agent.address.id }),
      'the power is cut': () => cutPower({ time, random, store, say: this.#say }, this.#victims),
    };
    const kind = random.pick(Object.keys(faults));
    this.#say(`${agent.address.id}: ${kind}, ${duration} ms`);
    await faults[kind]?.();
  }

  get #victims(): Parameters<typeof cutPower>[1] {
    return this.#agents.map((agent) => ({
      address: agent.address,
      server: { kill: () => agent.killServer() },
      kill: () => agent.kill(),
    }));
  }

  get #isHealthy(): boolean {
    const { state, standby, wanted: target, topology, history } = this.#store.lease;
    const runs = ({ node, server, data, process }: ChangingAgent): boolean =>
      !process.isFrozen &&
      (topology === 'galera'
        ? node?.isAlive === true && node.isPart
        : server?.isAlive === true && data.history === history);
    return state === 'active' && standby !== null && target === null && this.#agents.every(runs);
  }

  /** Waits until the change is complete, and all members have a write that was acknowledged after that. */
  async #recover(): Promise<void> {
    const store = this.#store;
    const clients = this.#clients;
    let epoch: number = -1;
    let acknowledged: number = 0;
    let latest: Transaction | undefined = undefined;
    const isRecovered = (): boolean => {
      const isDone =
        store.lease.topology === this.#desired &&
        this.#agents.every(({ restored }) => restored === undefined);
      if (!isDone || !this.#isHealthy || !clients.proxy.isServing) return false;
      if (epoch !== store.lease.epoch) {
        epoch = store.lease.epoch;
        acknowledged = clients.acknowledged;
        latest = undefined;
      }
      const write = (latest ??= clients.acknowledged > acknowledged ? clients.latest : undefined);
      return write !== undefined && this.#agents.every(({ data }) => has(data.log, write));
    };
    await this.#until(RECOVERY_TIMEOUT, isRecovered);
    if (this.#wrong.length > 0) return;
    const { restore } = store.lease;
    const isRestored = ({ data }: ChangingAgent): boolean =>
      (data.log.findLast((one) => one.restore !== undefined)?.restore ?? 0) === restore;
    if (!isRecovered()) clients.wrong.push(`it does not recover: ${JSON.stringify(store.lease)}`);
    else if (!this.#agents.every(isRestored))
      clients.wrong.push(`the database continues without the data of restore ${restore}`);
  }

  /** Also resolves as soon as a check has failed. */
  #until(timeout: number, isOver = (): boolean => false): Promise<void> {
    const end = this.#time.now + timeout;
    const hasFailed = (): boolean => this.#clients.wrong.length > 0 || this.#store.question !== undefined;
    return this.#time.until(() => this.#time.now >= end || hasFailed() || isOver());
  }
}

function has(log: readonly Transaction[], write: Transaction): boolean {
  return log[write.sequence - 1] === write;
}
