/**
 * A deterministic simulation of a replicated database in which anything may crash, freeze or be partitioned. The
 * members' decision code is real, and servers, disks, network and time are simulated. The seed determines the whole
 * run.
 */
import assert from 'node:assert/strict';
import { DEFAULT_TIMEOUT } from '../../src/cluster/timeouts.ts';
import { randomFrom, type Random } from '@holdfast/testing/random';
import { cutPower } from './power-cut.ts';
import { pause, SimulatedAgent, type AgentSurroundings } from './simulated-agent.ts';
import { SimulatedClients } from './simulated-clients.ts';
import { SimulatedLease } from './simulated-lease.ts';
import { StorageFaults } from './storage-faults.ts';
import { VirtualTime, type SimulatedProcess } from '@holdfast/testing/virtual-time';

const MEMBERS = [1, 2, 3];
const SPOILED = ['volume', 'volume', 'volume', 'lease'] as const;
/** The maximum interval between faults, of which each run picks one, and the duration of a fault, in ms. */
const CALM = [1_000, 3_000, 6_000];
const LASTS = [50, 500, 1_500, 3_000, 8_000];
/** How long recovery may take after the last fault, in ms. */
const RECOVERS = 90_000;
/** The delay before an exited agent is restarted, in ms. */
const RESTART = 800;
/** The interval between volume snapshots, and the delay before the operator resolves a blocked database, in ms. */
const SNAPSHOT = 700;
const OPERATOR = 20_000;
/** How long a slow store takes for a write, in ms. */
export const SLOW_WRITE = 3_000;

export type Scenario =
  | 'faults'
  | 'outdated claim'
  | 'overtaken change'
  | 'overtaken switchover'
  | 'unheard failover'
  | 'unheard switchover'
  | 'harmless events'
  | 'overtaken clone'
  | 'abandoned change to single'
  | 'replication power cuts'
  | 'Galera power cuts'
  | 'topology changes'
  | 'slow lease'
  | 'faults with a slow lease'
  | 'Galera with a slow lease'
  | 'restores';

export interface Outcome {
  readonly wrong: readonly string[];
  readonly acknowledged: number;
  /** How often another member became the primary. */
  readonly changes: number;
  readonly storageFaults: number;
  readonly said: () => string;
}

/** @param faults the number of faults */
export async function simulate(seed: number, faults: number): Promise<Outcome> {
  using time = new VirtualTime();
  const simulation = new Simulation(time, randomFrom(seed), { isQuiet: seed % 3 === 1 });
  return await simulation.run(() => simulation.injectFaults(faults));
}

/** Like `simulate`, but every fault kills all members and touches no volume, so none may need an operator. */
export async function simulatePowerCuts(seed: number, cuts: number): Promise<Outcome> {
  using time = new VirtualTime();
  const simulation = new Simulation(time, randomFrom(seed), { isQuiet: seed % 3 === 1 });
  return await simulation.run(() => simulation.cutPower(cuts));
}

/** Stages a race that random faults hit too rarely. A seed that hits it would stop doing so with the next change of a timer. */
export function simulateRace(
  race:
    | 'outdateClaim'
    | 'overtakeSwitchover'
    | 'failOverUnheard'
    | 'switchOverUnheard'
    | 'passHarmlessEvents'
    | 'abandonChangeToSingle',
): (seed: number) => Promise<Outcome> {
  return async (seed) => {
    using time = new VirtualTime();
    const simulation = new Simulation(time, randomFrom(seed), { isQuiet: false });
    return await simulation.run(() => simulation[race]());
  };
}

/** The store is slow from the first start on. Without a number of faults, only the primary's node is lost. */
export async function simulateSlowLease(seed: number, faults?: number): Promise<Outcome> {
  using time = new VirtualTime();
  const simulation = new Simulation(time, randomFrom(seed), { isQuiet: false });
  simulation.delayLeaseWrites(SLOW_WRITE);
  return await simulation.run(() =>
    faults === undefined ? simulation.loseNodeWithSlowLease() : simulation.injectFaults(faults),
  );
}

/** At the first start, the member with the older clone starts last. */
export async function simulateOvertakenClone(seed: number): Promise<Outcome> {
  using time = new VirtualTime();
  const simulation = new Simulation(time, randomFrom(seed), { isQuiet: false });
  simulation.delayFirstClone(3_000);
  const outcome = await simulation.run(() => simulation.passHarmlessEvents());
  return { ...outcome, wrong: [...outcome.wrong, ...(outcome.said().match(/.*needs a re-clone.*/g) ?? [])] };
}

class Simulation {
  readonly #time: VirtualTime;
  readonly #random: Random;
  readonly #lease: SimulatedLease;
  readonly #agents: SimulatedAgent[] = [];
  readonly #clients: SimulatedClients;
  readonly #storage: StorageFaults;
  /** The pairs of members that cannot reach each other. */
  readonly #cut = new Set<string>();
  readonly #said: string[] = [];

  constructor(time: VirtualTime, random: Random, { isQuiet }: { readonly isQuiet: boolean }) {
    this.#time = time;
    this.#random = random;
    this.#lease = new SimulatedLease(time, random);
    const isSlow = random.next() < 0.3;
    const isReached = (from: number, to: number): boolean => !this.#cut.has(pairOf(from, to));
    const about: AgentSurroundings = {
      time,
      random,
      agents: this.#agents,
      isOneMachine: random.next() < 0.5,
      latency: () => (isSlow ? 40 : 1 + 4 * random.next()),
      isReached,
      store: (from) => this.#lease.for(from),
      serverAt: (from, place) => {
        const agent = this.#agents.find(({ address: { host, port } }) => `${host} ${port}` === place);
        const server = agent?.server;
        return server?.isAlive === true && isReached(from, server.number) ? server : undefined;
      },
      onAcknowledged: (server) => this.#clients.noteAcknowledged(server),
      say: (line) => this.#said.push(`${Math.round(time.now)} ${line}`),
    };
    for (const number of MEMBERS) this.#agents.push(new SimulatedAgent(number, about));
    this.#clients = new SimulatedClients({ ...about, store: this.#lease, isQuiet });
    this.#storage = new StorageFaults({
      random,
      agents: this.#agents,
      store: this.#lease,
      latest: () => this.#clients.latest,
    });
  }

  /** @param inject resolves when its faults are healed */
  async run(inject: () => Promise<void>): Promise<Outcome> {
    const time = this.#time;
    this.#keepStarting();
    this.#keepWatching();
    const isBroken = (): boolean => this.#isBroken;
    await time.until(() => this.#isWell() || isBroken() || time.now > RECOVERS);
    await inject();
    const { acknowledged } = this.#clients;
    const end = time.now + RECOVERS;
    await time.until(
      () => time.now > end || isBroken() || (this.#isWell() && this.#clients.acknowledged > acknowledged + 5),
    );
    return {
      wrong: [...this.#clients.wrong, ...(isBroken() ? [] : this.#judge(time.now > end))],
      acknowledged: this.#clients.acknowledged,
      changes: this.#lease.lease.epoch,
      storageFaults: this.#storage.count,
      said: () => this.#said.join('\n'),
    };
  }

  delayFirstClone(ms: number): void {
    const delays = [ms];
    for (const agent of this.#agents) agent.prepareClone = () => pause(this.#time, delays.pop() ?? 0);
  }

  delayLeaseWrites(ms: number): void {
    this.#lease.writeDelay = ms;
  }

  /** The failover may take the timeout, its two writes and a second. The lease reports the slow store for as long as it is. */
  async loseNodeWithSlowLease(): Promise<void> {
    const time = this.#time;
    const store = this.#lease;
    const clients = this.#clients;
    await this.#pass(30_000);
    if (store.lease.timeouts?.write !== SLOW_WRITE) clients.wrong.push('the slow store is not reported');
    if (store.lease.epoch > 1) clients.wrong.push('the slow store has caused a failover');
    const { primary, standby, third } = this.#roles();
    for (const other of [standby, third]) this.#cut.add(pairOf(primary.number, other.number));
    store.unreached.add(primary.number);
    const lostAt = time.now;
    await this.#pass(500);
    const { acknowledged } = clients;
    await this.#reach(() => clients.acknowledged > acknowledged);
    if (time.now - lostAt > DEFAULT_TIMEOUT + 2 * SLOW_WRITE + 1_000)
      clients.wrong.push(`the failover has taken ${time.now - lostAt} ms`);
    store.unreached.clear();
    this.#cut.clear();
    store.writeDelay = 0;
    await this.#pass(40_000);
    if (store.lease.timeouts?.write !== undefined) clients.wrong.push('the store is still reported as slow');
  }

  async injectFaults(count: number): Promise<void> {
    const time = this.#time;
    let left = count;
    const calm = this.#random.pick(CALM);
    const next = (): void => {
      if (left === 0) return;
      left -= 1;
      this.#fail();
      time.after(calm * this.#random.next() ** 2, next, time.world);
    };
    next();
    await time.until(() => left === 0 || this.#isBroken);
    const healed = time.now + LASTS.reduce((most, one) => Math.max(most, one));
    await time.until(() => time.now > healed || this.#isBroken);
  }

  async cutPower(count: number): Promise<void> {
    const time = this.#time;
    const random = this.#random;
    const store = this.#lease;
    const say = (line: string): void => void this.#said.push(`${Math.round(time.now)} ${line}`);
    for (let left = count; left > 0 && !this.#isBroken; left -= 1) {
      await cutPower({ time, random, store, say }, this.#agents);
      const end = time.now + random.pick([0, RECOVERS, RECOVERS]);
      await time.until(() => time.now >= end || this.#isWell() || store.question !== undefined);
      if (store.question !== undefined) this.#clients.wrong.push(`it asks without need: ${store.question}`);
    }
  }

  /** The standby decides to take over, and is replaced while it applies its relay log. Then the primary dies. */
  async outdateClaim(): Promise<void> {
    const { primary, standby, third } = this.#roles();
    const store = this.#lease;
    const server = standby.server ?? assert.fail('the standby has no server');
    server.isBusy = true;
    await this.#pass(500);
    this.#cut.add(pairOf(primary.number, standby.number));
    store.unreached.add(primary.number);
    await this.#pass(4_000);
    store.unreached.clear();
    await this.#reach(() => store.lease.standby?.id === third.address.id);
    await this.#pass(1_000);
    store.unreached.add(third.number);
    primary.server?.kill();
    await this.#reach(() => store.lease.state === 'released');
    await this.#pass(300);
    server.isBusy = false;
    await this.#pass(2_000);
    store.unreached.clear();
    this.#cut.clear();
  }

  /** The primary cannot release the lease, so the standby takes it. The former primary then becomes the standby. */
  async overtakeSwitchover(): Promise<void> {
    const { primary, standby, third } = this.#roles();
    const store = this.#lease;
    this.#cut.add(pairOf(standby.number, third.number));
    store.change({ wanted: standby.address.id });
    await this.#reach(() => primary.server?.isReadOnly === true);
    store.unreached.add(primary.number);
    await this.#reach(() => store.lease.primary === standby.address.id);
    store.unreached.clear();
    await this.#reach(() => store.lease.standby?.id === primary.address.id);
    this.#cut.clear();
    await this.#pass(3_000);
  }

  /** The primary is cut off and replaced. Its last write lease reaches the SQL proxy only then, and before any other update. */
  async failOverUnheard(): Promise<void> {
    const { primary, standby, third } = this.#roles();
    const store = this.#lease;
    const { proxy } = this.#clients;
    for (const agent of this.#agents) proxy.unheard.add(agent);
    await this.#pass(400);
    for (const other of [standby, third]) this.#cut.add(pairOf(primary.number, other.number));
    store.unreached.add(primary.number);
    await this.#reach(() => store.lease.primary !== primary.address.id && store.lease.state === 'active');
    await this.#pass(500);
    proxy.unheard.delete(primary);
    await this.#pass(200);
    proxy.heal();
    store.unreached.clear();
    this.#cut.clear();
  }

  /** The primary finds the SQL proxy's connection closed, while the proxy still has its grant and hears nothing. */
  async switchOverUnheard(): Promise<void> {
    const { primary, standby } = this.#roles();
    const store = this.#lease;
    const { proxy } = this.#clients;
    await this.#pass(2_000 + 350 * this.#random.next());
    for (const agent of this.#agents) proxy.unheard.add(agent);
    proxy.dropCalls(primary);
    store.change({ wanted: standby.address.id });
    await this.#reach(() => store.lease.primary === standby.address.id && store.lease.state === 'active');
    await this.#pass(500);
    proxy.heal();
  }

  /** None of these may cost a client of the SQL proxy its connection or a statement. */
  async passHarmlessEvents(): Promise<void> {
    const time = this.#time;
    const store = this.#lease;
    const { proxy, wrong } = this.#clients;
    const { primary, standby, third } = this.#roles();
    await this.#pass(2_000);
    proxy.errors.length = 0;
    // The agent is slow.
    time.freeze(primary.process, true);
    await this.#pass(1_200);
    time.freeze(primary.process, false);
    await this.#pass(1_000);
    // The primary is fenced, and nobody can take over.
    this.#cut.add(pairOf(primary.number, standby.number));
    for (const number of MEMBERS) store.unreached.add(number);
    await this.#reach(() => primary.routing?.acceptsWrites === false);
    await this.#pass(200);
    store.unreached.clear();
    this.#cut.clear();
    await this.#settle();
    // A switchover is withdrawn while it waits for a transaction.
    proxy.holdsTransactions = true;
    await this.#pass(200);
    store.change({ wanted: this.#roles().standby.address.id });
    await this.#pass(1_000);
    store.change({ wanted: null });
    proxy.holdsTransactions = false;
    await this.#settle();
    for (const { address } of [standby, third, primary]) {
      store.change({ wanted: address.id });
      await this.#settle();
    }
    wrong.push(...proxy.errors);
  }

  /** The replicas go away for a change to a single server. Then the primary may crash, and the change is taken back. */
  async abandonChangeToSingle(): Promise<void> {
    const { primary, standby, third } = this.#roles();
    const store = this.#lease;
    const clients = this.#clients;
    store.change({ becomesSingle: true });
    await this.#pass(200 * this.#random.next());
    for (const other of [standby, third]) {
      this.#cut.add(pairOf(primary.number, other.number));
      store.unreached.add(other.number);
    }
    await this.#pass(500);
    const { acknowledged } = clients;
    await this.#pass(1_000);
    if (clients.acknowledged === acknowledged) clients.wrong.push('the writes wait for a replica');
    if (this.#random.next() < 0.5) primary.server?.kill();
    store.unreached.clear();
    this.#cut.clear();
    await this.#pass(3_000);
    store.change({ becomesSingle: false });
    await this.#settle();
    // The standby has every write again.
    this.#roles().primary.server?.kill();
    await this.#pass(3_000);
  }

  async #settle(): Promise<void> {
    await this.#pass(2_000);
    await this.#reach(() => this.#isWell() || this.#isBroken);
  }

  #roles(): Record<'primary' | 'standby' | 'third', SimulatedAgent> {
    const { lease } = this.#lease;
    const [primary, standby] = [lease.primary, lease.standby?.id].map((id) =>
      this.#agents.find(({ address }) => address.id === id),
    );
    const third = this.#agents.find((agent) => agent !== primary && agent !== standby);
    assert.ok(primary && standby && third);
    return { primary, standby, third };
  }

  #pass(ms: number): Promise<void> {
    const end = this.#time.now + ms;
    return this.#time.until(() => this.#time.now >= end);
  }

  async #reach(isReached: () => boolean): Promise<void> {
    const end = this.#time.now + RECOVERS;
    await this.#time.until(() => isReached() || this.#time.now > end);
    assert.ok(isReached(), `the race was not staged:\n${this.#said.join('\n')}`);
  }

  get #isBroken(): boolean {
    return this.#clients.wrong.length > 0;
  }

  #keepStarting(): void {
    for (const agent of this.#agents) {
      const look = (): void => {
        if (!agent.process.isAlive) agent.start();
        this.#time.after(RESTART, look, this.#time.world);
      };
      look();
    }
  }

  /** Takes snapshots, and plays the operator, who knows which member has all acknowledged writes. */
  #keepWatching(): void {
    let blockedSince = 0;
    const look = (): void => {
      const { now, world } = this.#time;
      const { blocked, wanted } = this.#lease.lease;
      this.#storage.takeSnapshot();
      if (blocked === null || blocked.includes('may have later writes') || wanted !== null)
        blockedSince = now;
      else if (now - blockedSince > OPERATOR) this.#answer(blocked);
      this.#time.after(SNAPSHOT, look, world);
    };
    look();
  }

  #answer(question: string): void {
    const { latest } = this.#clients;
    const best = this.#agents.find(({ data }) => data.log[(latest?.sequence ?? 0) - 1] === latest);
    if (!this.#storage.mayNeedOperator) this.#clients.wrong.push(`it asks without need: ${question}`);
    this.#said.push(`${Math.round(this.#time.now)} the operator names ${best?.address.id}`);
    this.#lease.change({ wanted: best?.address.id ?? null });
  }

  /** Returns whether there is a primary with a standby, and the third member replicates. */
  #isWell(): boolean {
    const { state, standby, wanted } = this.#lease.lease;
    if (state !== 'active' || standby === null || wanted !== null || !this.#clients.proxy.isServing)
      return false;
    const [first = 0, ...others] = this.#agents.map(({ data }) => data.log.length);
    return (
      // A member that has found damage in its data must still re-clone.
      this.#agents.every(({ server, data }) => server?.isAlive && data.relaxedRun?.damage === undefined) &&
      others.every((length) => Math.abs(length - first) < 20)
    );
  }

  #judge(isLate: boolean): string[] {
    if (isLate) return [`it does not recover: ${JSON.stringify(this.#lease.lease)}`];
    const primary = this.#agents.find(({ address }) => address.id === this.#lease.lease.primary);
    const data = primary?.data;
    const skipping = this.#agents.find((one) => one.data.stored !== undefined || one.data.hasGap);
    if (skipping !== undefined) return [`${skipping.address.id} has skipped or repeated transactions`];
    return [...this.#clients.outcomes].flatMap(([transaction, outcome]) => {
      const isThere = data?.log[transaction.sequence - 1] === transaction;
      const { sequence, server } = transaction;
      return outcome === 'acknowledged' && !isThere
        ? [`write 0-${server}-${sequence} was acknowledged and is lost`]
        : [];
    });
  }

  /** Injects a fault, which is healed later. */
  #fail(): void {
    const random = this.#random;
    // Faults on the primary matter most.
    const primary = this.#agents.filter(({ address }) => address.id === this.#lease.lease.primary);
    const agent = random.pick([...this.#agents, ...primary, ...primary]);
    const { server, process, data } = agent;
    const lasts = random.pick(LASTS);
    if (random.next() < 0.3) this.#clients.proxy.fail(agent, random.pick(LASTS));
    const until = (fix: () => void): void => void this.#time.after(lasts, fix, this.#time.world);
    const freeze = (...processes: (SimulatedProcess | undefined)[]): void => {
      for (const one of processes) {
        if (one === undefined || one.isFrozen) continue;
        this.#time.freeze(one, true);
        until(() => this.#time.freeze(one, false));
      }
    };
    const cut = (...pairs: string[]): void => {
      for (const pair of pairs) this.#cut.add(pair);
      until(() => pairs.forEach((pair) => this.#cut.delete(pair)));
    };
    const unreach = (...members: number[]): void => {
      for (const member of members) this.#lease.unreached.add(member);
      until(() => members.forEach((member) => this.#lease.unreached.delete(member)));
    };
    const pairsOf = (number: number): string[] =>
      MEMBERS.filter((other) => other !== number).map((other) => pairOf(number, other));
    const kinds: Readonly<Record<string, () => void>> = {
      'its server is killed': () => server?.kill(),
      'its agent is killed': () => agent.kill(),
      'all servers are killed': () => this.#agents.forEach((one) => one.server?.kill()),
      'its server hangs': () => freeze(server?.process),
      'its agent hangs': () => freeze(process),
      'its machine hangs': () => freeze(process, server?.process),
      'it does not reach the others': () => cut(...pairsOf(agent.number)),
      'it does not reach one of them': () => cut(random.pick(pairsOf(agent.number))),
      'it does not reach the lease': () => unreach(agent.number),
      'nobody reaches the lease': () => unreach(...MEMBERS),
      'it reaches nobody': () => {
        cut(...pairsOf(agent.number));
        unreach(agent.number);
      },
      'its disk is full': () => {
        data.isFull = true;
        until(() => (data.isFull = false));
      },
      'it applies nothing': () => {
        if (server === undefined) return;
        server.isBusy = true;
        until(() => (server.isBusy = false));
      },
      'it is to be the primary': () => {
        const { primary, blocked } = this.#lease.lease;
        if (primary !== null && blocked === null) this.#lease.change({ wanted: agent.address.id });
      },
    };
    const spoiled = random.next() < 0.4 ? this.#storage.inject(agent, random.pick(SPOILED)) : undefined;
    const kind = spoiled ?? random.pick(Object.keys(kinds));
    this.#said.push(`${Math.round(this.#time.now)} ${agent.address.id}: ${kind}, ${lasts} ms`);
    kinds[kind]?.();
  }
}

/** Returns a key that is the same in both directions. */
function pairOf(one: number, other: number): string {
  return `${Math.min(one, other)}-${Math.max(one, other)}`;
}
