/**
 * Assembles a replication or Galera member from the agent's settings, and switches between the two on a topology
 * change.
 */
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import type { SeveralServers } from '../../app/several-servers.ts';
import { messageOf } from '../../base/errors.ts';
import { hostAndPort } from '../../base/host-and-port.ts';
import type { Log } from '../../base/log.ts';
import { pollUntil } from '../../base/poll.ts';
import { sleep } from '../../base/sleep.ts';
import { liveAccount, type DatabaseAccounts } from '../accounts.ts';
import type { BackupRole } from '../backup/local-server.ts';
import { memberRole } from '../backup/member-role.ts';
import { abandonRestore, pendingRestore, swapInRestore } from '../backup/restored-data.ts';
import { unblockClone } from '../cluster/unblock-clone.ts';
import { AgentServer, type ServerStart } from '../cluster/agent-server.ts';
import { nextReplaced, sendClone, stageClone, type CloneTarget } from '../cluster/clone.ts';
import { LeaseKeeper } from '../cluster/lease-keeper.ts';
import type { Coordination } from '../cluster/lease-store.ts';
import type { DatabaseLease } from '../cluster/lease.ts';
import type { ClusterMember, CoWriterHealth, MemberAddress, MemberState } from '../cluster/member.ts';
import { checkTimeout } from '../cluster/proxy-config.ts';
import { longWrite } from '../cluster/switchover-gate.ts';
import { EventKeeper } from '../events/event-keeper.ts';
import { mayStartScheduler } from '../events/event-plan.ts';
import type { GaleraDependencies } from '../galera/dependencies.ts';
import { GaleraMember } from '../galera/galera-member.ts';
import { GaleraServer } from '../galera/galera-server.ts';
import { guardDonor } from '../galera/hung-donor.ts';
import type { GaleraOptions } from '../galera/options.ts';
import { requireGalera } from '../galera/provider.ts';
import { ErrantFiles } from '../replication/errant-files.ts';
import { ReplicationMember } from '../replication/replication-member.ts';
import type { ChildServer } from '../server/child-server.ts';
import { serverPaths, type ReplicationOptions } from '../server/server-config.ts';
import type { ServerSupervisor } from '../server/server-supervisor.ts';
import { volumeOf } from '../server/volume.ts';
import { DiskWatch } from '../storage/disk-watch.ts';
import { TableWatch } from '../tables/table-watch.ts';
import type { AgentSettings, Membership } from './agent-settings.ts';
import type { MemberSettings } from '../cluster/member-settings.ts';
import { requestClone } from './clone-request.ts';
import { watchExit } from './exit-watch.ts';
import { MemberAuth } from './member-auth.ts';
import { Peers } from './peers.ts';
import { ProxyRoutes } from './proxy-routes.ts';
import { recordServer } from './recorded-server.ts';
import { allWantTopology, commitTopologyChange } from './topology-change.ts';
import { differs, mayDiffer } from '../verify/comparison-record.ts';
import { requireCloneRoom } from '../verify/clone-room.ts';
import { MemberComparison } from '../verify/member-comparison.ts';
import { OwnRepair } from '../verify/own-repair.ts';

const SESSION_TIMEOUT = 10_000;
/** A comparison reads a table without a key in one statement, which may take this many ms. */
const COMPARISON_TIMEOUT = 6 * 3_600_000;
/** The interval between checks for a topology change or a restore, and that of a member that can lead neither, in ms. */
const CHANGE_POLL = 200;
const FOLLOWER_POLL = 2_000;
/** At rest, the proxies' checks of a replica share one state for this many ms. */
const STATE_MAX_AGE = 900;
/** The interval between checks whether the lease holder has started to accept writes, in ms. */
const OPEN_POLL = 10;
/** How long the primary waits for the other members to stop after a restore, in ms. */
const FOLLOW_TIMEOUT = 20_000;
const clock = (): number => performance.now();

export interface AgentMemberDependencies {
  readonly membership: Membership;
  readonly meeting: Coordination;
  readonly accounts: DatabaseAccounts;
  readonly child: ChildServer;
  readonly supervisor: ServerSupervisor;
  readonly settings: AgentSettings;
  readonly searchPath: string;
  readonly log: Log;
  readonly signal: AbortSignal;
}

/** A change for which all members restart from the primary's data. */
type Restart = Parameters<typeof commitTopologyChange>[0];

export class AgentMember {
  readonly proxies = new ProxyRoutes(clock);
  readonly logins: MemberAuth;
  readonly events: EventKeeper;
  readonly comparison: MemberComparison;
  readonly #repair: OwnRepair;
  readonly #deps: AgentMemberDependencies;
  readonly #members: Peers;
  /** The roles keep these two lists, so they are updated in place. */
  readonly #others: MemberSettings[] = [];
  readonly #order: string[] = [];
  readonly #server: AgentServer;
  readonly #unshared: ErrantFiles;
  readonly #disk: DiskWatch;
  readonly #tables: TableWatch;
  /** The topology that this member currently runs. */
  #topology: SeveralServers;
  /** The last restore that this member has followed. */
  #restore = 0;
  #member: ClusterMember;
  #galera: GaleraServer | undefined;
  #keeper: LeaseKeeper;
  #start: ServerStart | undefined;
  #lastState: { readonly state: MemberState; readonly at: number } | undefined;

  constructor(deps: AgentMemberDependencies) {
    const { membership, meeting, child, supervisor, settings, log, signal } = deps;
    this.#deps = deps;
    this.#members = new Peers(membership.members, {
      meeting,
      stretch: (ms) => this.#keeper.stretch(ms),
      certificate: () => this.logins.certificate(),
      log,
    });
    this.#followMembers();
    this.logins = new MemberAuth({
      self: membership.self,
      members: this.#members,
      accounts: () => this.#accounts,
      accountsFolder: settings.accountsFolder,
      isEncrypted: () => this.#start?.isEncrypted === true,
    });
    const target = this.#copyPlace();
    this.#unshared = new ErrantFiles({ ...target, serverId: this.#serverId, log, clock, signal });
    this.#server = new AgentServer({
      child,
      supervisor,
      place: target,
      socketPath: join(settings.scratchFolder, 'mariadb.sock'),
      recordFile: settings.recordFile,
      admin: async () => this.#accounts.admin,
      certificate: () => this.logins.certificate(),
      onStart: (start) => (this.#start = start),
      onStarted: (pid, start) => this.#recordIdentity(pid, start),
      onReplace: ({ id }) => this.#unshared.save(id, () => this.#members.logged(id)),
      signal,
    });
    const upkeep = {
      folder: settings.dataFolder,
      connect: () => this.#server.connect(this.#accounts.admin, SESSION_TIMEOUT),
      topology: () => this.#topology,
      log,
    };
    this.#disk = new DiskWatch(upkeep);
    this.#tables = new TableWatch({
      ...upkeep,
      database: settings.database,
      isPrimary: () => this.acceptsWrites,
      others: () => this.#otherStates(),
    });
    this.events = new EventKeeper({
      ...upkeep,
      database: settings.database,
      isRunning: () => this.#server.isRunning,
      isPrimary: () => this.acceptsWrites,
      isResting: () => this.#member.isResting,
      mayStart: async () => mayStartScheduler(await this.#member.state(), await this.#otherStates()),
      peerEvents: async () =>
        (await Promise.all(this.#others.map(({ id }) => this.#members.events(id)))).flat(),
      clock,
    });
    this.#repair = this.#newRepair();
    this.comparison = this.#newComparison();
    this.#topology = membership.topology;
    this.#keeper = this.#newKeeper();
    this.#member = this.#newMember();
  }

  #newComparison(): MemberComparison {
    const { membership, settings, log } = this.#deps;
    return new MemberComparison({
      self: membership.self,
      schedule: membership.verify,
      folder: settings.dataFolder,
      database: settings.database,
      connect: () => this.#server.connect(this.#accounts.admin, COMPARISON_TIMEOUT),
      topology: () => this.#topology,
      lastRepair: () => this.#repair.outcome,
      keeper: () => this.#keeper,
      isPrimary: () => this.acceptsWrites,
      others: () => this.#others.map(({ id }) => id),
      stateOf: (id) => this.#stateOf(this.#members.of(id)),
      send: (id, question, signal) => this.#members.ask(id, question, signal),
      log,
      clock,
    });
  }

  #newRepair(): OwnRepair {
    const { membership, settings, log } = this.#deps;
    return new OwnRepair({
      self: membership.self,
      life: () => (this.#server.isRunning ? this.#start?.life : undefined),
      untilExit: (signal) => this.untilExit(signal),
      stage: async (donor, signal) => {
        await requireCloneRoom(serverPaths(settings.dataFolder).data, await volumeOf(settings.dataFolder));
        return stageClone(this.#members.of(donor), this.#copyPlace(), signal);
      },
      install: async (donor, staged, { history }) => {
        const kept = nextReplaced(settings.dataFolder);
        await (this.#galera ?? this.#server).cloneFrom(this.#members.of(donor), {
          isRedundant: false,
          staged,
        });
        if (this.#galera === undefined) await this.#server.noteHistory(history, 0);
        return kept;
      },
      isPrimary: async (id) => (await this.#stateOf(this.#members.of(id)))?.role === 'primary',
      log,
    });
  }

  #otherStates(): Promise<(MemberState | undefined)[]> {
    return Promise.all(this.#others.map((member) => this.#stateOf(member)));
  }

  /** A member that has yet to follow a restore still has the former database, so it counts as unresponsive. */
  async #stateOf(member: MemberAddress): Promise<MemberState | undefined> {
    const state = await this.#members.fetchState(member);
    return (state?.restore ?? 0) === this.#restore ? state : undefined;
  }

  #newKeeper(): LeaseKeeper {
    const { membership, meeting } = this.#deps;
    const [{ self }, { store }, topology] = [membership, meeting, this.#topology];
    const onLease = (lease: DatabaseLease): void => this.#followMembers(lease);
    return new LeaseKeeper({
      self,
      store,
      clock,
      baseTimeout: membership.failoverTimeout,
      topology,
      restore: this.#restore,
      onLease,
    });
  }

  #followMembers(lease?: DatabaseLease): void {
    if (lease !== undefined) this.#members.follow(lease);
    const { all } = this.#members;
    this.#order.splice(0, Infinity, ...all.map(({ id }) => id));
    this.#others.splice(0, Infinity, ...all.filter(({ id }) => id !== this.#deps.membership.self));
  }

  /** All members, including those that were added after this agent had started. */
  get members(): readonly MemberSettings[] {
    return this.#members.all;
  }

  #newMember(): ClusterMember {
    this.#galera = undefined;
    if (this.#topology === 'replication') return this.#replicationMember();
    const [place, provider] = [this.#copyPlace(), requireGalera()];
    this.#galera = new GaleraServer({ server: this.#server, place, provider, signal: this.#deps.signal });
    return this.#galeraMember(this.#galera);
  }

  #replicationMember(): ReplicationMember {
    const { membership } = this.#deps;
    return new ReplicationMember({
      ...this.#sharedDeps(),
      node: membership.node,
      writesAlone: membership.writesAlone,
      heartbeat: liveAccount(() => this.#accounts.members?.heartbeat ?? this.#accounts.admin),
      replicaAccounts: () => this.logins.replicas.map(({ user }) => user),
      upstream: (member) => this.logins.upstream(member),
      server: this.#server,
      logged: ({ id }) => this.#members.logged(id),
      inspect: (member) => this.#stateOf(member),
      fetchState: async (member) => {
        const state = await this.#stateOf(member);
        return state?.life === undefined ? undefined : state;
      },
    });
  }

  #galeraMember(server: GaleraServer): GaleraMember {
    return new GaleraMember({
      ...this.#sharedDeps(),
      server,
      isMultiPrimary: this.#deps.membership.isMultiPrimary,
      fetchState: (member) => this.#stateOf(member),
    });
  }

  #sharedDeps(): Omit<GaleraDependencies, 'server' | 'fetchState' | 'isMultiPrimary'> {
    const { membership, log } = this.#deps;
    return {
      self: this.#members.of(membership.self),
      others: this.#others,
      order: this.#order,
      admin: liveAccount(() => this.#accounts.admin),
      keeper: this.#keeper,
      hasEnded: (member) => this.#members.hasEnded(member),
      watchExit: ({ id }, signal) => watchExit(this.#members.of(id), signal),
      agreement: (id) => this.comparison.agreement(id),
      withdrawn: () => this.proxies.withdrawn(),
      clock,
      log,
    };
  }

  #copyPlace(): CloneTarget {
    const { settings, searchPath } = this.#deps;
    return {
      folder: settings.dataFolder,
      scratch: settings.scratchFolder,
      searchPath,
      openCloneStream: async ({ id }, signal) => requestClone(await this.logins.cloneRequest(id), signal),
    };
  }

  /** The options for the server's next start. */
  get options(): { readonly replication?: ReplicationOptions; readonly galera?: GaleraOptions } {
    if (this.#start === undefined) return {};
    if (this.#galera !== undefined) return { galera: this.#galeraOptions(this.#galera) };
    return { replication: { serverId: this.#serverId, ...this.#start } };
  }

  get #serverId(): number {
    const { self, members } = this.#deps.membership;
    return members.findIndex(({ id }) => id === self) + 1;
  }

  #galeraOptions({ start, provider }: GaleraServer): GaleraOptions {
    const { membership } = this.#deps;
    const { host, port } = this.#members.of(membership.self);
    const places = this.#members.all.flatMap(({ id, host, group }) =>
      group ? [{ id, host, ...group }] : [],
    );
    const { self: id, failoverTimeout, isMultiPrimary } = membership;
    return {
      ...start,
      provider,
      failoverTimeout,
      isMultiPrimary,
      id,
      address: hostAndPort(host, port),
      places,
    };
  }

  hasPlainMember(): Promise<boolean> {
    return this.#members.hasPlainMember();
  }

  get acceptsWrites(): boolean {
    return this.#member.acceptsWrites;
  }

  get coWriter(): CoWriterHealth {
    const health = this.#member.coWriter ?? 'down';
    return health === 'up' && this.differs ? 'draining' : health;
  }

  /** Its data is known to differ from the primary's, so it gets no new connections and gives no clones. */
  get differs(): boolean {
    const [{ lease }, { self }] = [this.#keeper, this.#deps.membership];
    return lease?.primary !== self && differs(lease, self);
  }

  get mayDonate(): boolean {
    return this.#member.mayDonate && !this.differs;
  }

  /** Resolves when this member accepts writes, or shortly before the proxy's health check would time out. */
  async untilPrimary(): Promise<void> {
    const { self, failoverTimeout } = this.#deps.membership;
    const end = clock() + 0.85 * checkTimeout(failoverTimeout);
    while (!this.acceptsWrites && clock() < end) {
      const pause = this.#keeper.lease?.primary === self ? this.#keeper.relax(OPEN_POLL) : end - clock();
      await this.#keeper.nextChange(pause);
    }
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
    await this.#runTopologies().finally(() => stopped.abort());
    this.#repair.abandon('its agent stops');
  }

  async #runTopologies(): Promise<void> {
    const { membership, signal } = this.#deps;
    for (;;) {
      const over = new AbortController();
      const running = this.#member.run(over.signal);
      const lead = await this.#untilChange();
      if (signal.aborted && this.acceptsWrites) await switchOverBeforeStop(this.#keeper, membership.self);
      over.abort();
      if (signal.aborted) return this.#prepareStop(running);
      await this.#change(running, lead);
    }
  }

  async #prepareStop(running: Promise<void>): Promise<void> {
    await running;
    await this.#member.prepareStop?.().catch((error: unknown) => this.#deps.log(messageOf(error), 'warn'));
  }

  /**
   * Resolves when the topology has to change, the data is restored or repaired, or the agent stops.
   * @returns the change, if this member has to write it to the lease
   */
  async #untilChange(): Promise<Restart | undefined> {
    const { signal, membership } = this.#deps;
    while (!signal.aborted && !this.#isSuperseded && !this.#repair.reconcile(this.#keeper.lease)) {
      const restore = await this.#dueRestore();
      if (restore !== undefined) return { topology: this.#topology, restore };
      if (await this.#mayLead()) return { topology: membership.topology };
      // The lease may have changed during these checks.
      if (this.#isSuperseded) break;
      await this.#keeper.nextChange(this.#expectsChange ? CHANGE_POLL : FOLLOWER_POLL, signal);
    }
    return undefined;
  }

  get #expectsChange(): boolean {
    const { membership, settings } = this.#deps;
    const mayLead = settings.isArchived || membership.topology !== this.#topology;
    return this.#repair.isActive || (mayLead && this.#keeper.lease?.primary === membership.self);
  }

  /** The lease names another topology or restore than this member runs. */
  get #isSuperseded(): boolean {
    return this.#keeper.stored !== undefined && this.#keeper.lease === undefined;
  }

  /** Only the primary may replace the database, so any other member abandons its restore. */
  async #dueRestore(): Promise<number | undefined> {
    const { settings, log } = this.#deps;
    if (!settings.isArchived) return undefined;
    const restore = await pendingRestore(settings.dataFolder);
    if (restore === undefined || this.#keeper.lease === undefined) return undefined;
    if (this.acceptsWrites) return restore;
    log('abandons a restore: it is no longer the primary', 'warn');
    await abandonRestore(settings.dataFolder);
    return undefined;
  }

  async #mayLead(): Promise<boolean> {
    const { topology } = this.#deps.membership;
    if (topology === this.#topology || !this.acceptsWrites) return false;
    const { state, standby = null } = this.#keeper.lease ?? {};
    if (state !== 'active' || standby === null) return false;
    if (!allWantTopology(topology, await this.#otherStates())) return false;
    return (await this.#tables.allows(topology)) && !(await this.#hasLongWrite().catch(() => true));
  }

  async #hasLongWrite(): Promise<boolean> {
    const session = await this.#server.connect(this.#accounts.admin, SESSION_TIMEOUT);
    return (await longWrite(session).finally(() => session.close())) !== undefined;
  }

  async #change(running: Promise<void>, lead: Restart | undefined): Promise<void> {
    const { meeting, log } = this.#deps;
    const [server, keeper, { admin }] = [this.#server, this.#keeper, this.#accounts];
    if (lead !== undefined) {
      await running;
      await commitTopologyChange(lead, { server, keeper, admin }).catch((error: unknown) => {
        log(
          `can't ${lead.restore === undefined ? `change to ${lead.topology}` : 'restore'} yet: ${messageOf(error)}`,
          'warn',
        );
        // A server that hangs would not shut down cleanly either.
        server.kill();
      });
    }
    await this.#stopServer();
    await running;
    // The old member may have started a server in the meantime.
    await this.#stopServer();
    await this.#repair.install(() => meeting.store.read(AbortSignal.timeout(SESSION_TIMEOUT)));
    const { topology = this.#topology } = keeper;
    if (topology !== this.#topology) log(`switches to the ${topology} topology`);
    this.#topology = topology;
    await this.#followRestore(keeper.stored?.restore ?? 0);
    this.#keeper = this.#newKeeper();
    this.#member = this.#newMember();
  }

  /** The server must not be running. */
  async #followRestore(restore: number): Promise<void> {
    const { settings, log, signal } = this.#deps;
    this.#restore = restore;
    if ((await pendingRestore(settings.dataFolder)) !== restore) return;
    await swapInRestore(settings.dataFolder);
    log(`continues with the data of restore ${restore}`);
    // Servers of the former Galera cluster would try to reconnect to the new one.
    const haveFollowed = async (): Promise<boolean> => !(await this.#otherStates()).includes(undefined);
    await pollUntil(haveFollowed, { interval: CHANGE_POLL, timeout: FOLLOW_TIMEOUT, signal });
  }

  async #stopServer(): Promise<void> {
    const { supervisor, settings } = this.#deps;
    await supervisor.stop(settings.graceMs, new AbortController().signal);
  }

  /** Resolves when this member has no running server, or the signal is aborted. */
  untilExit(signal: AbortSignal): Promise<void> {
    return this.#deps.child.untilExit(signal);
  }

  /** Returns the state by which the proxies route reads. */
  async recentState(): Promise<MemberState> {
    if (this.acceptsWrites) return { role: 'primary' };
    const last = this.#lastState;
    const isRecent = last !== undefined && this.#member.isResting && clock() - last.at < STATE_MAX_AGE;
    return isRecent ? last.state : this.#freshState();
  }

  async #freshState(): Promise<MemberState> {
    const at = clock();
    const state = await this.#member.state();
    this.#lastState = { state, at };
    return state;
  }

  async state(): Promise<MemberState> {
    const { topology: wanted } = this.#deps.membership;
    const state = await this.#freshState();
    // A member without a server is waiting for its peers, so an unreachable peer is its problem and not just a warning.
    const peers = this.#members.warnings;
    const cause = state.role === 'down' ? peers[0] : undefined;
    const server = this.#deps.supervisor.observe();
    const warnings = [
      ...(server.state === 'ready' && server.problem !== undefined ? [server.problem] : []),
      ...this.#disk.warnings,
      ...this.#tables.warnings,
      ...this.events.warnings,
      ...peers.filter((one) => one !== cause),
    ];
    return {
      ...state,
      problem: state.problem ?? this.#unshared.problem ?? cause,
      warnings: warnings.length === 0 ? undefined : warnings,
      runsEvents: this.events.isScheduling || undefined,
      topology: this.#topology,
      wanted,
      restore: this.#restore || undefined,
      knows: this.#order,
      compares: true,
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

  /**
   * Adds the certificate requirement to the replication accounts, after making the server trust every certificate that
   * a peer may have.
   */
  async withCertificates(accounts: DatabaseAccounts): Promise<DatabaseAccounts> {
    if (this.#start?.isEncrypted === true) await this.#server.followCertificate();
    return this.logins.withCertificates(accounts);
  }

  serveClone(send: (stream: Readable) => Promise<void>, signal: AbortSignal): Promise<void> {
    const { settings, searchPath } = this.#deps;
    const place = { searchPath, scratch: settings.scratchFolder };
    const socketPath = join(settings.scratchFolder, 'mariadb.sock');
    return this.#asDonor(() => sendClone({ place, socketPath, admin: this.#accounts.admin }, send, signal));
  }

  /** Runs mariadb-backup's `work`, and ends the deadlocks that its locks can cause. */
  async #asDonor<Result>(work: () => Promise<Result>): Promise<Result> {
    const { admin } = this.#accounts;
    const session = await this.#server.connect(admin, SESSION_TIMEOUT);
    const over = new AbortController();
    if (this.#galera !== undefined)
      void guardDonor(this.#server, { admin, log: this.#deps.log }, over.signal);
    // If the connection is lost, the backup fails too and reports the error.
    const options = { admin: admin.user, hasStandby: () => this.#keeper.hasStandby };
    const freeing = unblockClone(session, options, over.signal).catch(() => undefined);
    try {
      return await work();
    } finally {
      over.abort();
      await freeing;
      session.close();
    }
  }

  get backupRole(): BackupRole {
    return memberRole({
      lease: () => this.#keeper.lease,
      acceptsWrites: () => this.acceptsWrites,
      stateOf: (id) => this.#stateOf(this.#members.of(id)),
      otherStates: () => this.#otherStates(),
      asDonor: (work) => this.#asDonor(work),
    });
  }

  /** The accounts that the server currently has. */
  get #accounts(): DatabaseAccounts {
    return this.#deps.supervisor.accounts ?? this.#deps.accounts;
  }

  async #recordIdentity(pid: number, { isEncrypted }: ServerStart): Promise<void> {
    const { identity } = this.#members.of(this.#deps.membership.self);
    if (identity !== undefined) await recordServer(identity, pid, isEncrypted);
  }
}

/** How long the switchover before a shutdown may take, in ms. */
const SWITCHOVER_TIMEOUT = 10_000;
/** It may take this long if the standby has to be compared or repaired first, which stays within the usual grace period. */
const REPAIR_TIMEOUT = 35_000;
const SWITCHOVER_POLL = 10;

/** Switches over before a primary stops, so that writes barely pause. Resolves when that is done or impossible. */
async function switchOverBeforeStop(keeper: LeaseKeeper, self: string): Promise<void> {
  const began = clock();
  const { lease } = keeper;
  if (lease === undefined || lease.standby === null) return;
  const change = { wanted: lease.standby.id };
  // The member's own updates of the lease can get in between.
  if (!(await keeper.change(change, lease)) && !(await keeper.change(change, lease))) return;
  const isOver = (): boolean => {
    const { primary, state, wanted } = keeper.lease ?? {};
    return primary === self ? wanted === null : state === 'active';
  };
  for (let limit = SWITCHOVER_TIMEOUT; !isOver() && clock() - began < limit; await sleep(SWITCHOVER_POLL))
    if (mayDiffer(keeper.lease, change.wanted)) limit = REPAIR_TIMEOUT;
}
