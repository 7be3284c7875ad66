/** Does the work of each phase of member-phase.ts. It runs one replication or Galera member for each generation. */
import { randomUUID } from 'node:crypto';
import { messageOf, pollUntil, sleep, untilTick } from '@holdfast/base';
import type { SeveralServers } from '@holdfast/mariadb/options';
import type { UpdateFeed } from '@holdfast/sql-proxy/agent';
import { connectionsExcept, killConnections } from '../cluster/connections.ts';
import type { LeaseKeeper } from '../cluster/lease-keeper.ts';
import { awaitsChoice, claimOf, type DatabaseLease, type Generation } from '../cluster/lease.ts';
import type { MemberDependencies } from '../cluster/member-dependencies.ts';
import type { ClusterMember, MemberAddress, MemberServer, MemberState } from '../cluster/member.ts';
import { longWrite } from '../cluster/switchover-gate.ts';
import { mayDiffer } from '../verify/comparison-record.ts';
import {
  allDesire,
  becomesReadOnly,
  CHANGE_POLL,
  hasReplica,
  hasSuccessor,
  isSuperseded,
  nextPhase,
  type MemberPhase,
  type PhaseResult,
} from './member-phase.ts';

/** All values are in ms. */
const TIMING = {
  /** The timeout of each statement, which includes waiting for writes in progress. */
  statement: 10_000,
  /** How long the primary waits for the other members to stop after a restore. */
  follow: 20_000,
  /** How long the switchover before a shutdown may take. With a repair, or on an overloaded host, it stays within the usual grace period. */
  switchover: 10_000,
  longestSwitchover: 35_000,
  poll: 10,
  /** The interval at which a member that passes its role on asks the others. */
  successor: 100,
} as const;

/** How many times a stopping member asks another one before it considers that one down. */
const STATE_ATTEMPTS = 5;

export interface LifecycleDependencies extends Pick<
  MemberDependencies,
  'others' | 'admin' | 'fetchState' | 'clock' | 'log'
> {
  readonly self: string;
  readonly desired: SeveralServers;
  readonly isArchived: boolean;
  readonly server: Pick<MemberServer, 'connect' | 'kill'>;
  readonly clients: Pick<UpdateFeed, 'drainServer' | 'resume'>;
  readonly stopServer: () => Promise<void>;
  readonly newKeeper: (generation: Generation) => LeaseKeeper;
  readonly newMember: (topology: SeveralServers, keeper: LeaseKeeper) => ClusterMember;
  /** Returns whether every table is safe under this topology. */
  readonly allows: (topology: SeveralServers) => Promise<boolean>;
  /** See restored-data.ts and own-repair.ts. */
  readonly pendingRestore: () => Promise<number | undefined>;
  readonly abandonRestore: () => Promise<void>;
  readonly swapInRestore: () => Promise<void>;
  readonly repair: { isActive: boolean; reconcile(lease: DatabaseLease | undefined): boolean };
  readonly installRepair: () => Promise<void>;
  /** It is aborted when the agent stops. */
  readonly signal: AbortSignal;
}

export class MemberLifecycle {
  readonly #deps: LifecycleDependencies;
  #phase: MemberPhase;
  /** Stops the member's loops, and resolves when they have finished. */
  #stopMember = (): Promise<void> => Promise.resolve();
  /** It is aborted when the member stops, after which its keeper reports no more changes. */
  stopped = new AbortController().signal;
  keeper: LeaseKeeper;
  member: ClusterMember;

  constructor(deps: LifecycleDependencies) {
    this.#deps = deps;
    this.#phase = { kind: 'running', generation: { topology: deps.desired, restore: 0 } };
    this.keeper = deps.newKeeper(this.generation);
    this.member = deps.newMember(deps.desired, this.keeper);
  }

  get generation(): Generation {
    return this.#phase.generation;
  }

  /** The part of the member's state by which the others follow changes. */
  get report(): Pick<MemberState, 'topology' | 'wanted' | 'restore' | 'isStopping'> {
    const { topology, restore } = this.generation;
    const { desired, signal } = this.#deps;
    return {
      topology,
      wanted: desired,
      restore: restore || undefined,
      isStopping: signal.aborted || undefined,
    };
  }

  /** A member that has yet to follow a restore still has the former database, so it counts as unresponsive. */
  async stateOf(member: MemberAddress): Promise<MemberState | undefined> {
    const state = await this.#deps.fetchState(member);
    return (state?.restore ?? 0) === this.generation.restore ? state : undefined;
  }

  otherStates(): Promise<(MemberState | undefined)[]> {
    return Promise.all(this.#deps.others.map((member) => this.stateOf(member)));
  }

  /** Runs until the agent stops, and leaves the server running. A primary or a standby first passes its role on. */
  async run(): Promise<void> {
    const { self, desired, isArchived, repair, signal, log } = this.#deps;
    this.#runMember();
    while (this.#phase.kind !== 'exiting') {
      const { topology } = this.generation;
      const result = await this.#work(this.#phase);
      const now = {
        lease: this.keeper.stored,
        acceptsWrites: this.member.acceptsWrites,
        isExiting: signal.aborted,
      };
      this.#phase = nextPhase(this.#phase, {
        self,
        desired,
        isArchived,
        isRepairing: repair.isActive,
        ...now,
        ...result,
      });
      if (this.generation.topology !== topology) log(`switches to the ${this.generation.topology} topology`);
    }
    if (!this.member.acceptsWrites && this.generation.topology === 'replication') await this.#resign();
    // A standby may have been promoted while it tried to resign.
    if (this.member.acceptsWrites && !(await this.#stopsWithAll())) await this.#switchOver();
    await this.#deps.clients.drainServer();
    await this.#stopMember();
    await this.member.prepareStop?.().catch((error: unknown) => log(messageOf(error), 'warn'));
  }

  #runMember(): void {
    const over = new AbortController();
    const running = this.member.run(over.signal);
    this.stopped = over.signal;
    this.#stopMember = () => {
      over.abort();
      return running;
    };
  }

  async #work(phase: MemberPhase): Promise<PhaseResult | void> {
    const { abandonRestore, newKeeper, newMember, clients, log } = this.#deps;
    switch (phase.kind) {
      case 'running':
        return this.#observe(phase.pause);
      case 'checking':
        return { isReady: await this.#isReady() };
      case 'abandoning':
        log('abandons a restore: it is no longer the primary', 'warn');
        return abandonRestore();
      case 'committing':
        await clients.drainServer();
        await this.#stopMember();
        return this.#commit(phase.change).catch((error: unknown) => this.#giveUp(phase.change, error));
      case 'stopping':
        await clients.drainServer();
        return this.#stop();
      case 'swapping':
        return this.#swap();
      case 'starting':
        this.keeper = newKeeper(phase.generation);
        this.member = newMember(phase.generation.topology, this.keeper);
        clients.resume();
        return this.#runMember();
      case 'exiting':
    }
  }

  async #observe(pause: number | undefined): Promise<PhaseResult> {
    const { repair, pendingRestore, isArchived, signal } = this.#deps;
    if (pause !== undefined) await this.keeper.nextChange(untilTick(pause, this.#deps.clock()), signal);
    if (signal.aborted || isSuperseded(this.generation, this.keeper.stored)) return {};
    if (repair.reconcile(this.keeper.lease)) return { hasRepair: true };
    return { pendingRestore: isArchived ? await pendingRestore() : undefined };
  }

  async #isReady(): Promise<boolean> {
    const { desired, allows, server, admin } = this.#deps;
    if (this.keeper.lease?.migrating === true) return false;
    if (!allDesire(desired, await this.otherStates()) || !(await allows(desired))) return false;
    const write = server
      .connect(admin, TIMING.statement)
      .then((session) => longWrite(session).finally(() => session.close()));
    return (await write.catch(() => 'unknown')) === undefined;
  }

  /** No acknowledged write is lost, and no half-finished transaction is left to a server that could not recover it. */
  async #commit(change: Partial<Generation>): Promise<void> {
    const { self, server, admin } = this.#deps;
    const { lease } = this.keeper;
    // A member that has taken over since the decision may lack writes, and has no restored data.
    if (lease?.primary !== self) return;
    const session = await server.connect(admin, TIMING.statement);
    try {
      // A restore discards the writes in progress anyway, so it need not wait for them.
      if (change.restore !== undefined)
        await killConnections(session, await connectionsExcept(session, [admin.user]));
      // This waits for writes in progress, and rejects new ones with a definite error.
      if (becomesReadOnly(change)) await session.run('SET GLOBAL read_only = 1');
      await killConnections(session, await connectionsExcept(session, [admin.user]));
      await session.run('FLUSH NO_WRITE_TO_BINLOG ENGINE LOGS');
    } finally {
      session.close();
    }
    // The primary is alone, because no other member has a clone yet.
    const data = {
      position: null,
      branches: [],
      writers: 'one',
      history: randomUUID(),
      alone: true,
    } as const;
    // If another member is promoted in the meantime, this one no longer holds the lease and gives up.
    await this.keeper.insist({ ...change, ...claimOf(self, lease.epoch + 1), ...data }, lease);
  }

  #giveUp({ topology, restore }: Partial<Generation>, error: unknown): void {
    const what = restore === undefined ? `change to ${topology}` : 'restore';
    this.#deps.log(`can't ${what} yet: ${messageOf(error)}`, 'warn');
    // A server that hangs would not shut down cleanly either.
    this.#deps.server.kill();
  }

  async #stop(): Promise<PhaseResult> {
    const { stopServer, installRepair, pendingRestore } = this.#deps;
    const stopped = this.#stopMember();
    await stopServer();
    await stopped;
    // The member may have started a server in the meantime.
    await stopServer();
    await installRepair();
    return { pendingRestore: await pendingRestore() };
  }

  async #swap(): Promise<void> {
    const { swapInRestore, log, signal } = this.#deps;
    await swapInRestore();
    log(`continues with the data of restore ${this.generation.restore}`);
    // Servers of the former Galera cluster would try to reconnect to the new one.
    const haveFollowed = async (): Promise<boolean> => !(await this.otherStates()).includes(undefined);
    await pollUntil(haveFollowed, { interval: CHANGE_POLL, timeout: TIMING.follow, signal });
  }

  /** A standby keeps acknowledging writes until another replica has its role, because they would wait for that otherwise. */
  async #resign(): Promise<void> {
    const { self, clock, log } = this.#deps;
    const { keeper } = this;
    const isStandby = ({ standby, state, wanted: target }: DatabaseLease): boolean =>
      standby?.id === self && state === 'active' && target === null;
    const began = clock();
    if (keeper.lease === undefined || !isStandby(keeper.lease) || !(await this.#confirms(hasSuccessor)))
      return;
    log('resigns as the standby before it stops');
    const isOver = async (): Promise<boolean> => {
      if (clock() - began >= TIMING.switchover) {
        log(`stops although no other standby was appointed within ${TIMING.switchover / 1_000} s`, 'warn');
        return true;
      }
      if (!(await this.#confirms(hasSuccessor))) return true;
      const { lease } = keeper;
      if (lease === undefined || !isStandby(lease)) return lease?.standby !== null;
      // The change can conflict with the primary's own or time out, so only the lease shows whether it is done.
      await keeper.change({ standby: null }, lease);
      return false;
    };
    await pollUntil(isOver, { interval: TIMING.successor });
    const successor = keeper.lease?.standby?.id ?? self;
    if (successor !== self) log(`${successor} has the role now`);
  }

  /**
   * Returns whether the other members meet the condition. On a busy host a response can be late and a primary can be
   * fenced for a moment, so a member that seems to be down is asked again.
   */
  async #confirms(condition: (others: readonly (MemberState | undefined)[]) => boolean): Promise<boolean> {
    for (let attempt = 1; ; attempt += 1) {
      const states = await this.otherStates();
      if (condition(states)) return true;
      const isCertain = states.every((state) => state !== undefined && state.role !== 'down');
      if (isCertain || attempt === STATE_ATTEMPTS) return false;
      await sleep(TIMING.successor);
    }
  }

  /** A Galera writer stays one when all members stop, because the others wait for its last write. */
  async #stopsWithAll(): Promise<boolean> {
    if (this.generation.topology !== 'galera') return false;
    const states = await this.otherStates();
    return states.some((state) => state?.isStopping === true) && !(await this.#confirms(hasReplica));
  }

  /** Switches over before a primary stops, so that writes barely pause. Resolves when that is done or impossible. */
  async #switchOver(): Promise<void> {
    const { self, clock, log } = this.#deps;
    const { keeper } = this;
    const began = clock();
    let limit = 0;
    await this.#requestSwitchover();
    const isOver = async (): Promise<boolean> => {
      const { lease } = keeper;
      if (lease === undefined || (lease.primary !== self && lease.state === 'active')) return true;
      limit = Math.max(limit, this.#switchoverLimit(lease));
      if (clock() - began >= limit) {
        log(`stops although no switchover has ended within ${limit / 1_000} s`, 'warn');
        return true;
      }
      return lease.primary === self && lease.wanted === null && !(await this.#requestAgain());
    };
    await pollUntil(isOver, { interval: TIMING.poll });
  }

  /** The steps of a switchover take longer on an overloaded host, where a failover would too. */
  #switchoverLimit(lease: DatabaseLease): number {
    const usual = mayDiffer(lease, lease.standby?.id) ? Infinity : this.keeper.stretch(TIMING.switchover);
    return Math.min(usual, TIMING.longestSwitchover);
  }

  async #requestSwitchover(): Promise<void> {
    const { lease } = this.keeper;
    if (lease?.primary === this.#deps.self && lease.standby !== null && !awaitsChoice(lease))
      await this.keeper.change({ wanted: lease.standby.id }, lease);
  }

  /**
   * A request can get lost or be withdrawn, and the standby may be changing just now.
   * @returns whether a replica is left that could take over
   */
  async #requestAgain(): Promise<boolean> {
    if (!(await this.#confirms(hasReplica))) return false;
    await this.#requestSwitchover();
    await sleep(TIMING.successor);
    return true;
  }
}
