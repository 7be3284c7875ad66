/**
 * A database with several servers on a machine. Each server has an agent, which supervises it and elects the primary
 * with the other agents, and one proxy sits in front. All of them outlive the controller, which only starts those that
 * are missing or outdated.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { defined, OperationError, sleep } from '@holdfast/base';
import {
  blockedDatabase,
  databaseOf,
  type DatabaseMember,
  type DatabaseObservation,
} from '@holdfast/engine/platform';
import { memberCertificate } from '@holdfast/mariadb-ha/accounts';
import { MemberClient } from '@holdfast/mariadb-ha/agent';
import {
  awaitsChoice,
  failoverStatus,
  FileLeaseStore,
  membersUpdate,
  topologyOf,
  type DatabaseLease,
  type MemberSettings,
  type MemberState,
} from '@holdfast/mariadb-ha/cluster';
import { restingPause, serverPaths, ServerWatch } from '@holdfast/mariadb-ha/server';
import {
  AWAITS_RESTART,
  comparisonStatus,
  needsOperator,
  nextToRestart,
  outageText,
  serverState,
  whyRestartWaits,
  type AgentState,
  type ServerState,
} from '@holdfast/mariadb-ha/status';
import { keepLayout } from './database-layout.ts';
import { withoutProxy } from './lost-proxy.ts';
import type { SupervisorDependencies } from '../processes/supervisor-dependencies.ts';
import {
  HOST,
  isAgentRecord,
  memberFolder,
  startAgent,
  startProxy,
  growProxy,
  startedWith,
  type ResolvedMembers,
} from './member-processes.ts';
import { DATABASE, DATABASE_PROXY, type ProcessRecord } from '../processes/process-record.ts';
import { leaseFolder } from '../state/state-folder.ts';
import { PrimaryGaps } from './primary-gaps.ts';

/** The timeouts for an agent's response, a server's shutdown, and the switchover to the first server, in ms. */
const PROBE_TIMEOUT = 1_000;
const SHUTDOWN_TIMEOUT = 60_000;
const SWITCHOVER_TIMEOUT = 30_000;
/** A server that has been unready for less than this many ms may only be slow. */
const BROKEN_AFTER = 10_000;
/** How long the agents may take to apply changed settings, in ms. They look for them once a second. */
const SETTINGS_TIMEOUT = 10_000;
const SETTINGS_POLL = 100;
const POLL = 20;

export class MachineMembers {
  readonly #deps: SupervisorDependencies;
  readonly #onChange: () => void;
  readonly #signal: AbortSignal;
  readonly #client = new MemberClient();
  readonly #watches = new Map<string, ServerWatch>();
  readonly #states = new Map<string, MemberState>();
  /** When each process was last seen ready, or else first seen. */
  readonly #readyAt = new Map<string, number>();
  readonly #haveServed = new Set<string>();
  readonly #gaps = new PrimaryGaps();
  #prepared: ResolvedMembers | undefined;

  constructor(deps: SupervisorDependencies, onChange: () => void, signal: AbortSignal) {
    this.#deps = deps;
    this.#onChange = onChange;
    this.#signal = signal;
  }

  async observe(prepared: ResolvedMembers): Promise<DatabaseObservation> {
    this.#prepared = prepared;
    const lease = await new FileLeaseStore(leaseFolder(this.#deps.state)).read();
    const members = this.#gaps.withCause(
      lease,
      prepared.members.map((member) => this.#withPendingRestart(this.#member(member), prepared, lease)),
    );
    const { table } = this.#deps;
    const lacksMembers = (this.#startedWith(DATABASE_PROXY, prepared) ?? Infinity) < members.length;
    const isProxyDue = !table.isRunning(DATABASE_PROXY) || lacksMembers;
    const missing = [
      ...new Set([...(isProxyDue ? [DATABASE_PROXY] : []), ...(await this.#outdated(prepared, members))]),
    ];
    return {
      ...failoverStatus(lease, Date.now()),
      ...defined({ comparison: comparisonStatus(lease) }),
      ...defined({
        problem: members.some(({ role }) => role === 'primary') ? undefined : whyNoPrimary(lease, members),
      }),
      ...databaseOf(members),
      ...this.#gaps.switchover(lease, members, Date.now()),
      ...blockedDatabase(members.find((member) => needsOperator(member.problem))?.problem),
      address: `${HOST}:${prepared.writePort}`,
      missing,
      ...(this.#isChanging(prepared) ? { state: 'starting' } : this.#observeProxy(members)),
    };
  }

  #observeProxy(members: readonly DatabaseMember[]): Partial<DatabaseObservation> {
    const { table } = this.#deps;
    if (table.isRunning(DATABASE_PROXY)) return {};
    const isOnlyProblem = databaseOf(members).state === 'ready';
    return withoutProxy(DATABASE_PROXY, isOnlyProblem ? table.get(DATABASE_PROXY) : undefined);
  }

  /** The application counts as ready during a rolling restart, so each server says that its turn is still to come. */
  #withPendingRestart(
    member: DatabaseMember,
    prepared: ResolvedMembers,
    lease: DatabaseLease,
  ): DatabaseMember {
    if (!this.#isAgent(member.id) || this.#isCurrent(member.id, prepared)) return member;
    const held = member.role === 'primary' ? whyRestartWaits(lease) : undefined;
    return {
      ...member,
      warnings: [...(member.warnings ?? []), AWAITS_RESTART, ...(held === undefined ? [] : [held])],
    };
  }

  /** During a topology change, the servers keep the old topology until all of them want the new one. */
  #isChanging({ topology, members }: ResolvedMembers): boolean {
    return members.some(({ id }) => (this.#states.get(id)?.topology ?? topology) !== topology);
  }

  /**
   * Returns the next process to stop or restart. Surplus servers go first, because the restarted ones no longer know
   * them.
   */
  async #outdated(prepared: ResolvedMembers, members: readonly DatabaseMember[]): Promise<string[]> {
    const { table, state: folder } = this.#deps;
    const expected = [{ id: DATABASE_PROXY, state: 'ready' }, ...members];
    const surplus = table
      .all()
      .filter(({ id }) => this.#isAgent(id) && expected.every((one) => one.id !== id));
    const all = [
      ...surplus.map(({ id }) => ({ id, isReady: true, isOutdated: true })),
      ...expected.map(({ id, state }) => ({
        id,
        isReady: state === 'ready',
        isNew: this.#isNew(id),
        isOutdated:
          (surplus.length === 0 || state !== 'ready') && this.#isAgent(id) && !this.#isCurrent(id, prepared),
      })),
    ];
    const now = performance.now();
    for (const { id, isReady } of all) if (isReady || !this.#readyAt.has(id)) this.#readyAt.set(id, now);
    const mayBeSlow = all.some(
      ({ id, isReady, isOutdated }) =>
        isOutdated && !isReady && now - (this.#readyAt.get(id) ?? now) < BROKEN_AFTER,
    );
    if (mayBeSlow || !all.some(({ isOutdated }) => isOutdated)) return [];
    const next = nextToRestart(all, await new FileLeaseStore(leaseFolder(folder)).read());
    return next === undefined ? [] : [next];
  }

  /**
   * A member is new if the primary does not know it. While there is no primary, a member without data counts as new.
   */
  #isNew(id: string): boolean {
    const { knows } = [...this.#states.values()].find(({ role }) => role === 'primary') ?? {};
    return !(knows?.includes(id) ?? existsSync(serverPaths(memberFolder(this.#deps.state, id)).data));
  }

  async start(id: string): Promise<void> {
    const prepared = this.#prepared;
    if (prepared === undefined || this.#isCurrent(id, prepared)) return;
    if (id === DATABASE_PROXY && (await growProxy(this.#deps, prepared))) return;
    await this.publishMembers();
    // A former single server or an outdated agent is stopped, and its data is reused.
    if (this.#deps.table.isRunning(id)) await this.#end(id, this.#signal);
    keepLayout(this.#deps.state);
    if (id === DATABASE_PROXY) return startProxy(this.#deps, prepared);
    const member = prepared.members.find((candidate) => candidate.id === id);
    this.#watches.get(id)?.reset();
    if (member !== undefined) await startAgent(this.#deps, member, prepared);
  }

  /** Waits until the running servers have tried the settings with this digest. The others get them when they start. */
  async untilSettings(digest: string): Promise<void> {
    const limit = AbortSignal.any([this.#signal, AbortSignal.timeout(SETTINGS_TIMEOUT)]);
    const lacks = async (member: MemberSettings): Promise<boolean> => {
      const { state, settings } = await this.#get<AgentState>(member, '/state');
      return state === 'ready' && settings !== undefined && settings !== digest;
    };
    for (const member of this.#prepared?.members ?? [])
      while (this.#isAgent(member.id) && !limit.aborted && (await lacks(member).catch(() => false)))
        await sleep(SETTINGS_POLL);
  }

  /** Returns whether a member runs no scheduled event. Its server does not outlive its agent. */
  async confirmsEventHold(id: string, hold: string): Promise<boolean> {
    const member = this.#prepared?.members.find((one) => one.id === id);
    if (member === undefined || !this.#deps.table.isRunning(id)) return member !== undefined;
    return (await this.#get<AgentState>(member, '/state').catch(() => undefined))?.eventHold === hold;
  }

  /** Tells the running agents of added and removed members, through the lease. */
  async publishMembers(): Promise<void> {
    const prepared = this.#prepared;
    if (prepared === undefined) return;
    const { table, state } = this.#deps;
    const agents = table.all().filter(({ id }) => id !== DATABASE_PROXY && this.#isAgent(id));
    const running = {
      startedWith: agents.flatMap((record) => startedWith(record, prepared) ?? []),
      hasSurplus: agents.some(({ id }) => prepared.members.every((member) => member.id !== id)),
    };
    const store = new FileLeaseStore(leaseFolder(state));
    const lease = await store.read();
    const change = membersUpdate(prepared.members, running, lease);
    // If a member writes first, the next call tries again.
    if (change !== undefined) await store.change(lease, change);
  }

  /** Tells the running agents whether the command of `migrations.run` is running, through the lease. */
  async publishMigration(isMigrating: () => boolean): Promise<void> {
    const store = new FileLeaseStore(leaseFolder(this.#deps.state));
    while (this.isRunning) {
      const lease = await store.read();
      if (lease.migrating === isMigrating()) return;
      await store.change(lease, { migrating: isMigrating() });
    }
  }

  async probeNow(): Promise<void> {
    await Promise.all([...this.#watches.values()].map((watch) => watch.probeNow()));
  }

  /** The member that last reported being the primary with a responding server. */
  get readyPrimary(): string | undefined {
    return [...this.#states].find(([, { role, life }]) => role === 'primary' && life !== undefined)?.[0];
  }

  /** Whether any agent or the proxy is running. */
  get isRunning(): boolean {
    return this.#deps.table.all().some(({ id }) => this.#isAgent(id));
  }

  /**
   * Switches over to the first server and then stops all members, so that it can continue as a single server.
   * @param whileDrained keeps the sessions away, because the primary cannot commit once the others have stopped
   * @throws OperationError when another server has the latest data
   */
  async leaveToFirst(
    hurry: AbortSignal,
    whileDrained: (work: () => Promise<void>) => Promise<void>,
  ): Promise<void> {
    if (!this.isRunning) return;
    const store = new FileLeaseStore(leaseFolder(this.#deps.state));
    const limit = AbortSignal.any([hurry, AbortSignal.timeout(SWITCHOVER_TIMEOUT)]);
    for (
      let lease = await store.read();
      !isFirstPrimary(lease) && !limit.aborted;
      lease = await store.read()
    ) {
      if (lease.state === 'active' && lease.wanted === null && !awaitsChoice(lease))
        await store.change(lease, { wanted: DATABASE });
      await sleep(POLL);
    }
    if (isFirstPrimary(await store.read())) await whileDrained(() => this.stop(hurry));
    const lease = await store.read();
    if (this.isRunning || lease.primary !== DATABASE) throw notYetSingle(lease);
  }

  /**
   * Stops the replicas before the primary, so that the primary's last writes are acknowledged. Galera's members are told together, as on
   * Kubernetes, and then end their writes before any of them leaves.
   */
  async stop(hurry: AbortSignal): Promise<void> {
    if (!this.isRunning) return;
    const { table, state } = this.#deps;
    const running = table.all().filter(({ id }) => this.#isAgent(id));
    const store = new FileLeaseStore(leaseFolder(state));
    const lease = await store.read();
    const { primary } = lease;
    const end = (isDue: (id: string) => boolean): Promise<unknown> =>
      Promise.all(running.filter(({ id }) => isDue(id)).map(({ id }) => this.#end(id, hurry)));
    await end((id) => id === DATABASE_PROXY);
    if (topologyOf(lease) === 'galera') {
      await end((id) => id !== DATABASE_PROXY);
      return;
    }
    await end((id) => id !== DATABASE_PROXY && id !== primary);
    await this.#removeStandby(store);
    await end((id) => id === primary);
  }

  /**
   * Removes a stopped standby from the lease, because it would otherwise be promoted at the next start. It lacks the
   * primary's last heartbeat, so the primary would then need a re-clone. It stays in the lease if the primary is down.
   */
  async #removeStandby(store: FileLeaseStore): Promise<void> {
    for (;;) {
      const lease = await store.read();
      const { primary, standby, state } = lease;
      if (standby === null || this.#isAgent(standby.id) || topologyOf(lease) !== 'replication') return;
      if (primary === null || state !== 'active' || !this.#isAgent(primary)) return;
      if ((await store.change(lease, { standby: null })).isDone) return;
    }
  }

  #isAgent(id: string): boolean {
    const { table } = this.#deps;
    const record = table.get(id);
    return table.isRunning(id) && record !== undefined && isAgentRecord(record);
  }

  /** An agent that was started with fewer members learns of the others from the lease. */
  #isCurrent(id: string, prepared: ResolvedMembers): boolean {
    const count = this.#startedWith(id, prepared);
    return id === DATABASE_PROXY ? count === prepared.members.length : count !== undefined;
  }

  #startedWith(id: string, prepared: ResolvedMembers): number | undefined {
    return this.#isAgent(id) ? startedWith(this.#deps.table.get(id), prepared) : undefined;
  }

  #member({ id, port }: MemberSettings): DatabaseMember {
    const record = this.#deps.table.get(id);
    const about = { id, address: `${HOST}:${port}`, role: 'replica' } as const;
    if (record === undefined || !isAgentRecord(record)) return { ...about, state: 'absent' };
    const watch = this.#watches.get(id) ?? this.#watch(id);
    const run = { ...record, exit: `its agent: ${record.exit ?? 'ended'}` };
    const { state, problem } = this.#withRestart(serverState(run, watch.state, Date.now()), record);
    const { role, gtid, behind, warnings } = this.#states.get(id) ?? {};
    const pid = record.exitedAt === undefined ? record.identity?.pid : undefined;
    return {
      ...about,
      state,
      ...defined({ pid, problem, gtid, behind, warnings }),
      ...(role === 'primary' ? { role } : {}),
    };
  }

  /** An agent is restarted at once, so its exit would otherwise never be in a status. */
  #withRestart(server: ServerState, { id, lastExit = 'exit code 0' }: ProcessRecord): ServerState {
    if (server.state === 'ready') this.#haveServed.add(id);
    const hasCrashed = server.state === 'starting' && this.#haveServed.has(id) && lastExit !== 'exit code 0';
    return hasCrashed ? { problem: `it is restarting (its agent: ${lastExit})`, ...server } : server;
  }

  #watch(id: string): ServerWatch {
    const watch = new ServerWatch(
      () => this.#probe(id),
      this.#onChange,
      this.#signal,
      restingPause(this.#deps.isResting),
    );
    this.#watches.set(id, watch);
    return watch;
  }

  /** Fetches a server's health and role from its agent. */
  async #probe(id: string): Promise<ServerState | undefined> {
    const member = this.#prepared?.members.find((candidate) => candidate.id === id);
    if (member === undefined || !this.#isAgent(id)) {
      this.#states.delete(id);
      return { state: 'unready' };
    }
    const before = this.#states.get(id)?.role;
    try {
      const reported = await this.#get<MemberState>(member, '/member');
      this.#states.set(id, reported);
      if (before !== reported.role) this.#onChange();
      const state = reported.life !== undefined && reported.role !== 'down' ? 'ready' : 'unready';
      return { state, ...defined({ problem: reported.problem }) };
    } catch {
      this.#states.delete(id);
      return this.#withoutResponse(id);
    }
  }

  /** An agent that has just been started does not listen yet. */
  #withoutResponse(id: string): ServerState {
    const isStarting = this.#watches.get(id)?.state.state === 'starting';
    return { state: 'unready', ...(!isStarting && { problem: 'its agent does not respond' }) };
  }

  async #get<Result>(member: MemberSettings, path: string): Promise<Result> {
    const certificate = await memberCertificate(join(this.#deps.state.generated, 'database'));
    return JSON.parse(
      await this.#client.get(member, { path, timeout: PROBE_TIMEOUT, certificate }),
    ) as Result;
  }

  /** Only the agent is signalled, because it shuts its server down itself. */
  async #end(id: string, hurry: AbortSignal): Promise<void> {
    const { table } = this.#deps;
    if (id === DATABASE_PROXY) await table.update(id, { stoppingSince: Date.now() });
    table.signalLeader(id, 'SIGTERM');
    await table.untilEnded(id, SHUTDOWN_TIMEOUT, hurry);
  }
}

/** A lease may still be blocked from before a restart, so that counts only while a member says so. */
function whyNoPrimary(lease: DatabaseLease, members: readonly DatabaseMember[]): string | undefined {
  const problems = members.flatMap(({ problem }) => problem ?? []);
  return outageText(lease, members) ?? problems.find((problem) => problem === lease.blocked) ?? problems[0];
}

function isFirstPrimary({ primary, state }: DatabaseLease): boolean {
  return primary === DATABASE && state === 'active';
}

function notYetSingle({ primary, obstacle }: DatabaseLease): OperationError {
  const because = obstacle === null ? '' : `, because ${obstacle}`;
  return new OperationError(
    `${DATABASE} cannot continue as a single server yet: ${primary ?? 'another server'} is still the primary${because}`,
  );
}
