/** Assembles a member of a database with several servers from the agent's settings, and shows it to the agent's API. */
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import type { Log } from '@holdfast/base';
import { hostAndPort } from '@holdfast/base/network';
import type { ServerSession } from '@holdfast/mariadb';
import type { SeveralServers } from '@holdfast/mariadb/options';
import type { BackupRole } from '../backup/local-server.ts';
import { memberRole } from '../backup/member-role.ts';
import { abandonRestore, pendingRestore, swapInRestore } from '../backup/restored-data.ts';
import { AgentServer } from '../cluster/agent-server.ts';
import { nextReplaced, sendClone, stageClone, type CloneTarget } from '../cluster/clone.ts';
import { LeaseKeeper } from '../cluster/lease-keeper.ts';
import type { Coordination } from '../cluster/lease-store.ts';
import type { MemberDependencies } from '../cluster/member-dependencies.ts';
import type { ClusterMember, CoWriterHealth, MemberState } from '../cluster/member.ts';
import { checkTimeout } from '../cluster/proxy-config.ts';
import { readEventHold } from '../events/event-hold.ts';
import { EventKeeper } from '../events/event-keeper.ts';
import { mayStartScheduler } from '../events/event-plan.ts';
import { GaleraMember } from '../galera/galera-member.ts';
import { GaleraServer } from '../galera/galera-server.ts';
import type { GaleraOptions } from '../galera/options.ts';
import { requireGalera } from '../galera/provider.ts';
import { ApplyBlockers } from '../replication/apply-blockers.ts';
import { ErrantFiles } from '../replication/errant-files.ts';
import { ReplicationMember } from '../replication/replication-member.ts';
import type { ChildServer } from '../server/child-server.ts';
import type { PollPause } from '../server/idle-polling.ts';
import { serverPaths, type ReplicationOptions } from '../server/server-config.ts';
import type { ServerSupervisor } from '../server/server-supervisor.ts';
import { volumeOf } from '../server/volume.ts';
import { DiskWatch } from '../storage/disk-watch.ts';
import { TableWatch } from '../tables/table-watch.ts';
import type { AgentSettings, Membership } from './agent-settings.ts';
import { requestClone } from './clone-request.ts';
import { asDonor, linkCloneLog } from './donor.ts';
import { watchExit } from './exit-watch.ts';
import { MemberAuth } from './member-auth.ts';
import { MemberLifecycle } from './member-lifecycle.ts';
import { Peers } from './peers.ts';
import { ProxyRoutes } from './proxy-routes.ts';
import { recordServer } from './recorded-server.ts';
import { differs } from '../verify/comparison-record.ts';
import { requireCloneRoom } from '../verify/clone-room.ts';
import { MemberComparison } from '../verify/member-comparison.ts';
import { OwnRepair } from '../verify/own-repair.ts';
import { MemberRouting } from './member-routing.ts';
import { replicaAccess } from './proxy-checks.ts';
import { liveAccount, type DatabaseAccounts } from '../accounts/database-accounts.ts';
import { checkInstalled } from '../programs/data-version.ts';

const SESSION_TIMEOUT = 10_000;
/** A comparison reads a table without a key in one statement, which may take this many ms. */
const COMPARISON_TIMEOUT = 6 * 3_600_000;
/** At rest, the proxies' checks of a replica share one state for this many ms. */
const STATE_MAX_AGE = 990;
/** The longest time for which a check is held at rest, in ms. proxy-routes.ts relies on that of the primary. */
const LONGEST_HOLD = { primary: 600, replica: 1_500 } as const;
/** The interval between checks whether the lease holder has started to accept writes, in ms. */
const OPEN_POLL = 10;
const clock = (): number => performance.now();

export interface AgentMemberDependencies {
  readonly membership: Membership;
  readonly coordination: Coordination;
  readonly accounts: () => DatabaseAccounts;
  readonly child: ChildServer;
  readonly supervisor: ServerSupervisor;
  readonly pause: PollPause;
  readonly settings: AgentSettings;
  readonly searchPath: string;
  readonly log: Log;
  readonly signal: AbortSignal;
}

export class AgentMember {
  readonly proxies = new ProxyRoutes(clock);
  readonly peers: Peers;
  readonly logins: MemberAuth;
  readonly events: EventKeeper;
  readonly comparison: MemberComparison;
  readonly routing: MemberRouting;
  readonly #deps: AgentMemberDependencies;
  readonly #admin = liveAccount(() => this.#accounts.admin);
  readonly #cloneTarget: CloneTarget;
  readonly #server: AgentServer;
  readonly #errantFiles: ErrantFiles;
  readonly #disk: DiskWatch;
  readonly #blockers: ApplyBlockers;
  readonly #tables: TableWatch;
  readonly #repair: OwnRepair;
  readonly #lifecycle: MemberLifecycle;
  #galera: GaleraServer | undefined;
  #lagsSince: number | undefined;
  #lastState: { readonly state: Promise<MemberState>; readonly at: number } | undefined;

  constructor(deps: AgentMemberDependencies) {
    const { membership, coordination, settings, searchPath, log, signal } = deps;
    const { self } = membership;
    const { dataFolder: folder, scratchFolder: scratch, database } = settings;
    this.#deps = deps;
    const certificate = (): Promise<string> => this.logins.certificate();
    const stretch = (ms: number): number => this.#lifecycle.keeper.stretch(ms);
    this.peers = new Peers(membership.members, { self, coordination, stretch, certificate, log });
    this.logins = new MemberAuth({
      self,
      members: this.peers,
      accounts: () => this.#accounts,
      accountsFolder: settings.accountsFolder,
    });
    this.#cloneTarget = {
      folder,
      scratch,
      searchPath,
      openCloneStream: async ({ id }, signal) => requestClone(await this.logins.cloneRequest(id), signal),
    };
    this.#errantFiles = new ErrantFiles({
      ...this.#cloneTarget,
      serverId: this.#serverId,
      log,
      clock,
      signal,
    });
    this.#server = new AgentServer({
      ...deps,
      target: this.#cloneTarget,
      socketPath: join(scratch, 'mariadb.sock'),
      recordFile: settings.recordFile,
      admin: async () => this.#accounts.admin,
      certificate,
      onStarted: async (pid) => {
        const { identity } = this.peers.of(self);
        if (identity !== undefined) await recordServer(identity, pid);
      },
      onReplace: ({ id }) => this.#errantFiles.save(id, () => this.peers.logged(id)),
    });
    const maintenance = {
      pause: deps.pause,
      folder,
      database,
      connect: () => this.#server.connect(this.#accounts.admin, SESSION_TIMEOUT),
      topology: () => this.#lifecycle.generation.topology,
      isPrimary: () => this.acceptsWrites,
      log,
      clock,
    };
    this.#disk = new DiskWatch(maintenance);
    this.#blockers = new ApplyBlockers(maintenance);
    this.#tables = new TableWatch({ ...maintenance, others: () => this.#lifecycle.otherStates() });
    this.events = new EventKeeper({
      ...maintenance,
      isRunning: () => this.#server.isRunning,
      hasFence: settings.startsFenced,
      isHeld: () => readEventHold(settings.recordFile) !== undefined,
      isResting: () => this.#lifecycle.member.isResting,
      mayStart: async () =>
        mayStartScheduler(await this.#lifecycle.member.state(), await this.#lifecycle.otherStates()),
      peerEvents: async () =>
        (await Promise.all(this.peers.others.map(({ id }) => this.peers.events(id)))).flat(),
    });
    this.#repair = this.#newRepair();
    this.comparison = new MemberComparison({
      ...maintenance,
      self,
      schedule: membership.verify,
      connect: () => this.#server.connect(this.#accounts.admin, COMPARISON_TIMEOUT),
      isResting: () => this.isResting,
      lastRepair: () => this.#repair.outcome,
      runId: () => this.#server.lastStart?.runId,
      keeper: () => this.#lifecycle.keeper,
      others: () => this.peers.others.map(({ id }) => id),
      stateOf: (id) => this.#lifecycle.stateOf(this.peers.of(id)),
      send: (id, request, signal) => this.peers.compare(id, request, signal),
    });
    this.routing = this.#newRouting();
    this.#lifecycle = this.#newLifecycle();
  }

  #newRouting(): MemberRouting {
    return new MemberRouting({
      ...this.#deps.membership,
      member: () => this.#lifecycle.member,
      keeper: () => this.#lifecycle.keeper,
      members: () => this.peers.all,
      coWriter: () => this.coWriter,
      checkReplica: () => replicaAccess(this),
      runId: () => (this.#server.isRunning ? this.#server.lastStart?.runId : undefined),
      clock,
    });
  }

  #newRepair(): OwnRepair {
    const { membership, settings, log } = this.#deps;
    return new OwnRepair({
      self: membership.self,
      runId: () => (this.#server.isRunning ? this.#server.lastStart?.runId : undefined),
      untilExit: (signal) => this.untilExit(signal),
      stage: async (donor, signal) => {
        await requireCloneRoom(serverPaths(settings.dataFolder).data, await volumeOf(settings.dataFolder));
        return stageClone(this.peers.of(donor), this.#cloneTarget, signal);
      },
      install: async (donor, staged, { history }) => {
        const kept = nextReplaced(settings.dataFolder);
        await (this.#galera ?? this.#server).cloneFrom(this.peers.of(donor), { isRedundant: false, staged });
        if (this.#galera === undefined) await this.#server.noteHistory(history, 0);
        return kept;
      },
      isPrimary: async (id) => (await this.#lifecycle.stateOf(this.peers.of(id)))?.role === 'primary',
      log,
    });
  }

  #newLifecycle(): MemberLifecycle {
    const { membership, coordination, supervisor, settings } = this.#deps;
    const { self, failoverTimeout: baseTimeout } = membership;
    const { store } = coordination;
    return new MemberLifecycle({
      ...this.#deps,
      self,
      desired: membership.topology,
      isArchived: settings.isArchived,
      others: this.peers.others,
      admin: this.#admin,
      server: this.#server,
      clients: this.routing.feed,
      stopServer: () => supervisor.stop(settings.graceMs, new AbortController().signal),
      fetchState: (member) => this.peers.fetchState(member),
      newKeeper: (generation) =>
        new LeaseKeeper({
          self,
          store,
          clock,
          baseTimeout,
          generation,
          onLease: (one) => this.peers.follow(one),
        }),
      newMember: (topology, keeper) => this.#newMember(topology, keeper),
      allows: (topology) => this.#tables.allows(topology),
      pendingRestore: () => pendingRestore(settings.dataFolder),
      abandonRestore: () => abandonRestore(settings.dataFolder),
      swapInRestore: () => swapInRestore(settings.dataFolder),
      repair: this.#repair,
      installRepair: () => this.#repair.install(() => store.read(AbortSignal.timeout(SESSION_TIMEOUT))),
      clock,
    });
  }

  #newMember(topology: SeveralServers, keeper: LeaseKeeper): ClusterMember {
    const { membership, log, signal } = this.#deps;
    const shared: MemberDependencies = {
      self: this.peers.of(membership.self),
      others: this.peers.others,
      order: this.peers.order,
      admin: this.#admin,
      keeper,
      fetchState: (member) => this.#lifecycle.stateOf(member),
      hasExited: (member) => this.peers.hasExited(member),
      watchExit: ({ id }, signal) => watchExit(this.peers.of(id), signal),
      agreement: (id) => this.comparison.agreement(id),
      hasUncomparedValues: (session) => this.comparison.own.hasUncomparedValues(session),
      clients: this.routing.feed,
      isStopping: () => signal.aborted,
      withdrawn: async () => {
        await Promise.all([this.proxies.withdrawn(), this.routing.feed.withdrawn()]);
      },
      clock,
      log,
    };
    if (topology === 'galera') {
      const provider = requireGalera();
      this.#galera = new GaleraServer({
        checkSeries: () =>
          checkInstalled(
            this.#cloneTarget.folder,
            this.#cloneTarget.searchPath,
            this.#deps.settings.upgradeTo,
          ),
        server: this.#server,
        target: this.#cloneTarget,
        provider,
        signal,
      });
      return new GaleraMember({ ...shared, server: this.#galera, isMultiPrimary: membership.isMultiPrimary });
    }
    this.#galera = undefined;
    return new ReplicationMember({
      ...shared,
      node: membership.node,
      writesAlone: membership.writesAlone,
      heartbeat: liveAccount(() => this.#accounts.members?.heartbeat ?? this.#accounts.admin),
      replicaAccounts: () => this.logins.replicas.map(({ user }) => user),
      upstream: async (member) => this.logins.upstream(member),
      server: this.#server,
      blockers: this.#blockers,
      logged: ({ id }) => this.peers.logged(id),
      fetchRunning: async (member) => {
        const state = await this.#lifecycle.stateOf(member);
        return state?.life === undefined ? undefined : state;
      },
    });
  }

  /** The options for the server's next start. */
  get options(): { readonly replication?: ReplicationOptions; readonly galera?: GaleraOptions } {
    const { lastStart } = this.#server;
    if (lastStart === undefined) return {};
    if (this.#galera !== undefined) return { galera: this.#galeraOptions(this.#galera) };
    const { lease, members } = this.#deps.membership;
    const lacksCores = 'folder' in lease && availableParallelism() < members.length;
    return { replication: { serverId: this.#serverId, lacksCores, ...lastStart } };
  }

  get #serverId(): number {
    const { self, members } = this.#deps.membership;
    return members.findIndex(({ id }) => id === self) + 1;
  }

  #galeraOptions({ start, provider }: GaleraServer): GaleraOptions {
    const { self: id, failoverTimeout, isMultiPrimary } = this.#deps.membership;
    const { host, port } = this.peers.of(id);
    const members = this.peers.all.flatMap(({ id, host, group }) => (group ? [{ id, host, ...group }] : []));
    return {
      ...start,
      provider,
      failoverTimeout,
      currentTimeout: this.#lifecycle.keeper.lease?.timeouts?.current,
      isMultiPrimary,
      id,
      address: hostAndPort(host, port),
      members,
    };
  }

  get acceptsWrites(): boolean {
    return this.#lifecycle.member.acceptsWrites;
  }

  /** The server runs, and its member has nothing to do. */
  get isResting(): boolean {
    return this.#server.isRunning && this.#lifecycle.member.isResting;
  }

  get coWriter(): CoWriterHealth {
    const health = this.#lifecycle.member.coWriter ?? 'down';
    return this.differs ? 'down' : health;
  }

  /** Its data is known to differ from the primary's, so it serves no clients and gives no clones. */
  get differs(): boolean {
    const { lease } = this.#lifecycle.keeper;
    const { self } = this.#deps.membership;
    return lease?.primary !== self && differs(lease, self);
  }

  get mayDonate(): boolean {
    return this.#lifecycle.member.mayDonate && !this.differs;
  }

  /** Resolves when this member accepts writes, or shortly before the proxy's health check would time out. */
  async untilPrimary(): Promise<void> {
    const { self, failoverTimeout } = this.#deps.membership;
    const end = clock() + 0.9 * checkTimeout(failoverTimeout);
    while (!this.acceptsWrites && clock() < end) {
      const { keeper, stopped } = this.#lifecycle;
      if (stopped.aborted || keeper.lease?.primary === self) await keeper.nextChange(keeper.relax(OPEN_POLL));
      else await keeper.nextChange(end - clock(), stopped);
    }
  }

  /** At rest, resolves when the lease changes, or well before the proxy's check for this role would time out. */
  async whileResting(as: 'primary' | 'replica'): Promise<void> {
    const { member, keeper, stopped } = this.#lifecycle;
    const { failoverTimeout } = this.#deps.membership;
    const timeout = as === 'primary' ? checkTimeout(failoverTimeout) : failoverTimeout;
    if (member.isResting) await keeper.nextChange(Math.min(LONGEST_HOLD[as], 0.8 * timeout), stopped);
  }

  /** Runs until the agent stops. A primary then switches over first, if there is a standby. */
  async run(): Promise<void> {
    const { signal } = this.#deps;
    await this.comparison.own.lineage();
    void this.#disk.run(signal);
    void this.#tables.run(signal);
    // The scheduler has to stop during the switchover that follows the signal, and that may need a comparison.
    const stopped = new AbortController();
    void this.events.run(stopped.signal);
    void this.comparison.run(stopped.signal);
    void this.routing.run(stopped.signal);
    await this.#lifecycle.run().finally(() => stopped.abort());
    this.#repair.abandon('its agent stops');
  }

  /** Resolves when this member has no running server, or the signal is aborted. */
  untilExit(signal: AbortSignal): Promise<void> {
    return this.#deps.child.untilExit(signal);
  }

  /** Records whether a proxy's check has found this replica too far behind, and returns for how many ms it has been. */
  noteLag(isBehind: boolean): number {
    this.#lagsSince = isBehind ? (this.#lagsSince ?? clock()) : undefined;
    return clock() - (this.#lagsSince ?? clock());
  }

  /** Returns the state by which the proxies route reads. */
  async recentState(): Promise<MemberState> {
    if (this.acceptsWrites) return { role: 'primary' };
    const last = this.#lastState;
    const isRecent =
      last !== undefined && this.#lifecycle.member.isResting && clock() - last.at < STATE_MAX_AGE;
    return isRecent ? last.state : this.#freshState();
  }

  #freshState(): Promise<MemberState> {
    this.#lastState = { at: clock(), state: this.#lifecycle.member.state() };
    return this.#lastState.state;
  }

  async state(): Promise<MemberState> {
    const state = await this.#freshState();
    // A member without a server is waiting for its peers, so an unreachable peer is its problem and not just a warning.
    const peers = this.peers.warnings;
    const cause = state.role === 'down' ? peers[0] : undefined;
    const server = this.#deps.supervisor.observe();
    const warnings = [
      ...(server.state === 'ready' && server.problem !== undefined ? [server.problem] : []),
      ...this.#disk.warnings,
      ...this.#blockers.warnings,
      ...this.#tables.warnings,
      ...(this.acceptsWrites ? this.#deps.supervisor.databases.warnings : []),
      ...this.events.warnings,
      ...peers.filter((one) => one !== cause),
    ];
    return {
      ...state,
      problem: state.problem ?? this.#errantFiles.problem ?? cause,
      warnings: warnings.length === 0 ? undefined : warnings,
      runsEvents: this.events.isScheduling || undefined,
      ...this.#lifecycle.report,
      knows: this.peers.order,
    };
  }

  /**
   * Returns the last GTID of each writer that the server knows, from its binary log and from the clone that it started
   * with.
   */
  async logged(): Promise<string> {
    const session = await this.#server.connect(this.#accounts.admin, SESSION_TIMEOUT);
    return session.text("CONCAT(@@gtid_binlog_state, ',', @@gtid_slave_pos)").finally(() => session.close());
  }

  /** Makes the server trust every certificate that a peer may have. */
  followCertificate(): Promise<void> {
    return this.#server.followCertificate();
  }

  serveClone(send: (stream: Readable) => Promise<void>, signal: AbortSignal): Promise<void> {
    const socketPath = join(this.#cloneTarget.scratch, 'mariadb.sock');
    const source = { tools: this.#cloneTarget, socketPath, admin: this.#admin };
    return this.#asDonor(async (session) => {
      await sendClone(source, send, signal);
      if (this.#galera !== undefined) await linkCloneLog(session);
    }, signal);
  }

  #asDonor<Result>(work: (session: ServerSession) => Promise<Result>, signal: AbortSignal): Promise<Result> {
    const hasStandby = (): boolean => this.#lifecycle.keeper.hasStandby;
    const donor = { server: this.#server, admin: this.#accounts.admin, isGalera: this.#galera !== undefined };
    return asDonor({ ...donor, hasStandby, log: this.#deps.log }, work, signal);
  }

  get backupRole(): BackupRole {
    return memberRole({
      lease: () => this.#lifecycle.keeper.lease,
      acceptsWrites: () => this.acceptsWrites,
      stateOf: (id) => this.#lifecycle.stateOf(this.peers.of(id)),
      otherStates: () => this.#lifecycle.otherStates(),
      asDonor: (work, signal) => this.#asDonor(work, signal),
    });
  }

  /** The accounts that the server has. Without a server, those that it would get, which a rotation may have changed. */
  get #accounts(): DatabaseAccounts {
    return this.#deps.supervisor.accounts ?? this.#deps.accounts();
  }
}
