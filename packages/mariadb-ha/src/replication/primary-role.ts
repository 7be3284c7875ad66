/**
 * The primary's role: it chooses the standby, which is the one replica that acknowledges its writes, and performs
 * switchovers.
 */
import { sleep } from '@holdfast/base';
import { connectionsExcept, connectionsOf, killConnections } from '../cluster/connections.ts';
import type { FinishingReads } from '../cluster/finishing-reads.ts';
import type { DatabaseLease } from '../cluster/lease.ts';
import { addressKey, type MemberAddress, type MemberState, type RunningServer } from '../cluster/member.ts';
import type { ReconcilePace } from '../cluster/reconcile-pace.ts';
import { SwitchoverGate } from '../cluster/switchover-gate.ts';
import type { ReplicationDependencies } from './dependencies.ts';
import { sequenceOf } from './gtid.ts';
import { nudge } from './heartbeat.ts';
import {
  acknowledgements,
  allowOnly,
  binlogSequence,
  connectedRunIds,
  replicationConnections,
  type Acknowledgements,
} from './replication-sql.ts';
import { differs, mayDiffer } from '../verify/comparison-record.ts';
import { replicaUser } from '../accounts/database-accounts.ts';

/** All values are in ms at the default failover timeout, and scale with it. */
const PRIMARY_TIMING = {
  /** The standby is replaced if it acknowledges nothing for this long while writes are waiting. */
  stall: 1_500,
  /** The standby counts as steady for this long after an acknowledgement. */
  steady: 300,
  /** How long a disconnected standby gets to reconnect. This is short, because a healthy one reconnects immediately. */
  gone: 60,
  /** The delay before an extra heartbeat follows an unacknowledged write, and the interval between further ones. */
  nudge: 60,
  nudgeAgain: 150,
  /** How long a new standby may take to receive the writes in flight. */
  catchUp: 500,
  /**
   * How long writes wait for a replica before semi-synchronous replication is turned off, if the settings allow that.
   */
  alone: 2_000,
  /** How long a switchover target may be unresponsive, and how long it gets to catch up. */
  patience: 2_000,
  catchUpFirst: 5_000,
  /** The interval between attempts to replace a standby whose data differs from the primary's. */
  replace: 5_000,
  /** How long the first standby waits for the other members to finish their clones. */
  joining: 10_000,
} as const;
const POLL = 5;
/** A replica that is more than this many transactions behind must catch up before it can become the standby. */
const MAX_STANDBY_LAG = 1_000;
/** A switchover waits until the target is at most this many transactions behind, which it applies in a moment. */
const MAX_SWITCHOVER_LAG = 20;

interface Candidate {
  readonly member: MemberAddress;
  readonly state: MemberState;
}

export class PrimaryRole {
  readonly #deps: ReplicationDependencies;
  readonly #pace: ReconcilePace;
  readonly #gate: SwitchoverGate;
  readonly #reads: FinishingReads;
  #acknowledged = -1;
  #acknowledgedAt = 0;
  /**
   * When writes last made progress, when the last extra heartbeat was sent, and since when the standby has been
   * failing.
   */
  #progressedAt = 0;
  #nudgedAt = 0;
  #failingSince: number | undefined;
  /** When the current switchover request was first seen. */
  #requestedSince: number | undefined;
  /** The primary has stopped accepting writes for a switchover. */
  isClosed = false;
  /** When the standby was dismissed to make room for the switchover target. */
  #expectedSince: number | undefined;
  /** When a standby that differs was last dismissed. */
  #replacedAt = -Infinity;
  /** The accounts of all replicas but one are locked. */
  #hasLockedOut = false;
  /** While the primary commits alone: the position of the first replica that was fit to be the standby, and when it was seen. */
  #firstCandidate: { readonly sequence: number; readonly at: number } | undefined;

  constructor(deps: ReplicationDependencies, pace: ReconcilePace, reads: FinishingReads) {
    this.#reads = reads;
    this.#deps = deps;
    this.#pace = pace;
    this.#gate = new SwitchoverGate(deps);
  }

  /** The standby is connected, and has acknowledged a write just now. */
  get isSteady(): boolean {
    const isAcknowledged = this.#deps.clock() - this.#acknowledgedAt < this.#limit('steady');
    return isAcknowledged && this.#failingSince === undefined;
  }

  /** Resets the state when this member starts to accept writes. */
  begin(): void {
    this.#progressedAt = this.#deps.clock();
    this.#nudgedAt = 0;
    this.#failingSince = undefined;
    this.#requestedSince = undefined;
    this.#gate.reset();
    this.#reads.forget();
    this.isClosed = false;
    this.#expectedSince = undefined;
    this.#firstCandidate = undefined;
  }

  async reconcile(lease: DatabaseLease, running: RunningServer): Promise<void> {
    const now = this.#deps.clock();
    if (lease.wanted === null) {
      this.#requestedSince = undefined;
      this.#gate.reset();
    }
    const waiting = await acknowledgements(running.session);
    this.#pace.noteWrites(waiting.total);
    this.#releaseStuckWrites(waiting, now);
    if (lease.becomesSingle) await this.#leaveReplicas(lease, waiting, running);
    else if (lease.standby === null) {
      await this.#chooseStandby(lease, running);
      if (this.#deps.writesAlone && !lease.alone && this.#isStuck(waiting))
        await this.#writeAlone(lease, running);
    } else if (await this.#isStandbyFailing(lease.standby, running, now))
      await this.#dismiss(lease, running, 'it does not acknowledge writes');
    else if (await this.#hasBetterStandby(lease)) await this.#dismiss(lease, running, 'its data differs');
    // No write is waiting, yet no heartbeat is acknowledged. The disk may be full, so that heartbeats fail.
    else if (now - this.#acknowledgedAt > this.#limit('stall')) await this.#killIfDiskFull();
  }

  /** Returns whether the standby differs from the primary, and a replica with the same data could take its place. */
  async #hasBetterStandby(lease: DatabaseLease): Promise<boolean> {
    const { others, fetchRunning, clock } = this.#deps;
    // A clone would block the change.
    if (!differs(lease, lease.standby?.id) || lease.comparison?.repair !== undefined) return false;
    const agreeing = others.filter(({ id }) => !mayDiffer(lease, id));
    if (agreeing.length === 0 || clock() - this.#replacedAt < this.#limit('replace')) return false;
    const states = await Promise.all(agreeing.map(fetchRunning));
    const isThere = states.some((state) => isFit(state) && (state.behind ?? Infinity) <= 1);
    if (isThere) this.#replacedAt = clock();
    return isThere;
  }

  /**
   * Kills the server if its disk is full.
   * @returns whether it was killed
   */
  async #killIfDiskFull(): Promise<boolean> {
    const { server, log } = this.#deps;
    if (await server.hasRoom()) return false;
    log('kills its server: its disk is full', 'error');
    server.kill();
    return true;
  }

  /**
   * Advances a switchover. The target first becomes the standby. Then the primary stops accepting writes and releases
   * the lease, with every write acknowledged.
   * @returns whether this member is no longer the primary
   */
  async switchOver(lease: DatabaseLease, running: RunningServer): Promise<boolean> {
    const { wanted: target, standby } = lease;
    const { keeper, log, others, withdrawn } = this.#deps;
    const { session } = running;
    const member = others.find(({ id }) => id === target);
    if (member === undefined || !(await this.#isClear(member, lease, running))) return false;
    if (standby !== null && standby.id !== target) {
      await this.#dismiss(lease, running, `${member.id} is the switchover target`);
      this.#expectedSince = this.#deps.clock();
    }
    if (standby?.id !== target || !(await this.#gate.closeFor(member.id, session, lease))) return false;
    this.isClosed = true;
    await Promise.all([withdrawn(), this.#reads.note(running)]);
    // The standby may take over first. This server becomes a replica either way, so it must stop locking the others out.
    await keeper.insist({ state: 'released' }, lease);
    // Kill client connections last, so that every client has already been told whether its write committed.
    await this.#reads.closeOthers(running, await connectionsExcept(session, this.#ownAccounts()));
    await session.run('SET GLOBAL rpl_semi_sync_master_enabled = 0');
    await this.#admitAll(session);
    log(`steps down in a switchover to ${member.id}`);
    return true;
  }

  async #isClear(member: MemberAddress, lease: DatabaseLease, running: RunningServer): Promise<boolean> {
    if (await this.#gate.isHeld(member.id, lease)) {
      this.#requestedSince = undefined;
      this.#expectedSince = undefined;
      return false;
    }
    return (await this.#gate.isClear(running.session, lease)) && this.#isTargetReady(member, lease, running);
  }

  /**
   * Returns whether the switchover target is ready. A lagging target gets a limited time to catch up, since writes will
   * wait for it afterwards. The request is withdrawn if the target does not respond.
   */
  async #isTargetReady(
    member: MemberAddress,
    lease: DatabaseLease,
    { session }: RunningServer,
  ): Promise<boolean> {
    const { fetchRunning, keeper, log, clock } = this.#deps;
    this.#requestedSince ??= clock();
    const waitedFor = clock() - this.#requestedSince;
    const patience = this.#limit('patience');
    const catchUpFirst = this.#limit('catchUpFirst');
    const state = await fetchRunning(member);
    if (state !== undefined) {
      const lacks = (await binlogSequence(session)) - sequenceOf(state.gtid);
      return lacks <= MAX_SWITCHOVER_LAG || waitedFor > catchUpFirst;
    }
    if (waitedFor > patience && (await keeper.change({ wanted: null }, lease)))
      log(`can't switch over to ${member.id}: it does not respond`, 'warn');
    return false;
  }

  /**
   * Sends an extra heartbeat if writes are stuck. A replica does not acknowledge what it received before
   * semi-synchronous replication began, but acknowledging a later write releases the earlier ones too.
   */
  #releaseStuckWrites({ total, waiting, replicas }: Acknowledgements, now: number): void {
    if (total !== this.#acknowledged || waiting === 0) this.#progressedAt = now;
    if (total !== this.#acknowledged) this.#acknowledgedAt = now;
    this.#acknowledged = total;
    const after = this.#limit('nudge');
    const nudgeAgain = this.#limit('nudgeAgain');
    if (now - this.#progressedAt <= after || replicas === 0 || now - this.#nudgedAt <= nudgeAgain) return;
    this.#nudgedAt = now;
    void nudge(this.#deps);
  }

  /**
   * Returns whether the standby must be replaced: it is disconnected or acknowledges nothing, and another replica could
   * take its place.
   */
  async #isStandbyFailing(
    { life }: NonNullable<DatabaseLease['standby']>,
    { session }: RunningServer,
    now: number,
  ): Promise<boolean> {
    const { others, fetchRunning } = this.#deps;
    const stalledFor = now - this.#progressedAt;
    if ((await connectedRunIds(session)).has(life) && stalledFor < this.#limit('stall')) {
      this.#failingSince = undefined;
      return false;
    }
    this.#failingSince ??= now;
    if (now - this.#failingSince < this.#limit('gone')) return false;
    // A standby that has restarted counts as another member, because its data must be verified again.
    const states = await Promise.all(others.map(fetchRunning));
    const hasAnother = states.some((state) => state?.life !== undefined && state.life !== life);
    return hasAnother || stalledFor >= 4 * this.#limit('stall');
  }

  /**
   * Removes the standby from the lease before other replicas may acknowledge, so that a named standby always has every
   * write.
   */
  async #dismiss(lease: DatabaseLease, { session }: RunningServer, why: string): Promise<void> {
    const { keeper, log, clock } = this.#deps;
    const { id = '' } = lease.standby ?? {};
    // A primary that cannot write is killed while the standby is still named, so that the standby takes over. That
    // happens here, or when the next statement hangs.
    if (await this.#killIfDiskFull()) return;
    await allowOnly(session, this.#accounts(), [replicaUser(id)]);
    if (!(await keeper.change({ standby: null }, lease))) return;
    await this.#admitAll(session);
    this.#progressedAt = clock();
    log(`${id} is no longer the standby: ${why}`);
  }

  async #chooseStandby(lease: DatabaseLease, running: RunningServer): Promise<void> {
    const { session } = running;
    const best = await this.#bestReplica(session);
    // A standby that has resigned leaves the others locked out, and one of them has to replace it.
    if (best === undefined && this.#hasLockedOut && !this.#deps.keeper.hasStandby)
      await this.#admitAll(session);
    if (best === undefined) return;
    if (sequenceOf(best.state.received) < (await binlogSequence(session)) - MAX_STANDBY_LAG) return;
    if (lease.alone) {
      if (await this.#isAnotherJoining(best)) return;
      await session.run('SET GLOBAL rpl_semi_sync_master_enabled = 1');
      // A renewal may have changed the lease first. The next reconciliation then retries, before any standby is named.
      if (!(await this.#deps.keeper.change({ alone: false }, lease))) return;
    }
    await this.#lockOutOthers(best.member, session);
    if (await this.#hasEverything(best, await binlogSequence(session)))
      await this.#appoint(best, lease.epoch);
    else await this.#admitAll(session);
  }

  /**
   * Returns whether to delay naming this candidate as the standby, because another member is still cloning. The candidate's binary
   * log begins at its own clone, so a member with an older clone could not follow it. Writes go on, because the primary commits alone.
   */
  async #isAnotherJoining({ state }: Candidate): Promise<boolean> {
    const { others, fetchState, clock } = this.#deps;
    this.#firstCandidate ??= { sequence: sequenceOf(state.gtid), at: clock() };
    const { sequence, at } = this.#firstCandidate;
    if (clock() - at > this.#limit('joining')) return false;
    const states = await Promise.all(others.map(fetchState));
    return states.some((other) => other !== undefined && sequenceOf(other.gtid) < sequence);
  }

  async #admitAll(session: RunningServer['session']): Promise<void> {
    await allowOnly(session, this.#accounts(), this.#accounts());
    this.#hasLockedOut = false;
  }

  #isStuck({ waiting }: Acknowledgements): boolean {
    return waiting > 0 && this.#deps.clock() - this.#progressedAt > this.#limit('alone');
  }

  /** Takes the next step towards commits that wait for no replica, before a change to a single server. */
  async #leaveReplicas(
    lease: DatabaseLease,
    { waiting }: Acknowledgements,
    running: RunningServer,
  ): Promise<void> {
    if (lease.standby !== null) await this.#dismiss(lease, running, 'the database becomes a single server');
    else if (!lease.alone || waiting > 0) await this.#writeAlone(lease, running);
  }

  /** Turns semi-synchronous replication off. No standby is named, so no failover can lose these writes. */
  async #writeAlone(lease: DatabaseLease, { session }: RunningServer): Promise<void> {
    const { keeper, log } = this.#deps;
    if (keeper.hasStandby || !(await keeper.change({ alone: true }, lease))) return;
    await session.run('SET GLOBAL rpl_semi_sync_master_enabled = 0');
    log('no replica acknowledges writes: continuing without semi-synchronous replication', 'warn');
  }

  /** Disconnects and locks out all other replicas, so that only this one acknowledges writes. */
  async #lockOutOthers({ id }: MemberAddress, session: RunningServer['session']): Promise<void> {
    const chosen = replicaUser(id);
    this.#hasLockedOut = true;
    await allowOnly(session, this.#accounts(), [chosen]);
    const others = this.#accounts().filter((user) => user !== chosen);
    for (;;) {
      const connections = await connectionsOf(session, others);
      if (connections.length === 0) return;
      await killConnections(session, connections);
      await sleep(this.#deps.keeper.relax(POLL));
    }
  }

  async #hasEverything({ member, state }: Candidate, everything: number): Promise<boolean> {
    const { clock, fetchRunning } = this.#deps;
    const since = clock();
    while (clock() - since < this.#limit('catchUp')) {
      const now = await fetchRunning(member);
      if (now === undefined || now.life !== state.life) return false;
      if (sequenceOf(now.received) >= everything) return true;
      await sleep(this.#deps.keeper.relax(POLL));
    }
    return false;
  }

  async #appoint({ member, state }: Candidate, epoch: number): Promise<void> {
    const { keeper, log } = this.#deps;
    const standby = { id: member.id, life: state.life ?? '' };
    if (await keeper.insist({ standby, lag: 0 }, { epoch })) log(`${member.id} is the standby`);
    this.begin();
  }

  /**
   * Chooses the standby from the healthy replicas that follow this server. A replica that differs is the last choice. Of
   * the others it prefers the switchover target, then a replica on another node, which does not fail together with this one, and
   * then the most advanced.
   */
  async #bestReplica(session: RunningServer['session']): Promise<Candidate | undefined> {
    const { others, fetchRunning, self, node } = this.#deps;
    const connected = await replicationConnections(session);
    const polls = others
      .filter(({ id }) => connected.has(replicaUser(id)))
      .map(async (member) => ({ member, state: await fetchRunning(member) }));
    const polled = await Promise.all(polls);
    // A replica that has yet to reach the beginning of the standby's binary log would need a clone.
    const servesAll = ({ logBegins }: MemberState): boolean =>
      logBegins === undefined ||
      (polled.length === others.length &&
        polled.every(({ state }) => sequenceOf(state?.gtid) >= sequenceOf(logBegins)));
    const candidates = polled.flatMap(({ member, state }): Candidate[] =>
      isFit(state) && state.follows === addressKey(self) && servesAll(state) ? [{ member, state }] : [],
    );
    const { lease } = this.#deps.keeper;
    const agreeing = candidates.filter(({ member }) => !differs(lease, member.id));
    // A standby whose data differs was just dismissed, and its replacement may not have connected yet.
    const isReplacing = this.#deps.clock() - this.#replacedAt < this.#limit('patience');
    const target = lease?.wanted;
    const isBeside = ({ state }: Candidate): number =>
      Number(state.node !== undefined && state.node === node);
    const most = (agreeing.length > 0 || isReplacing ? agreeing : candidates).toSorted(
      (one, other) =>
        isBeside(one) - isBeside(other) || sequenceOf(other.state.received) - sequenceOf(one.state.received),
    );
    return (
      most.find(({ member }) => member.id === target) ?? ((await this.#isExpected()) ? undefined : most[0])
    );
  }

  /**
   * Returns whether to keep waiting for the switchover target, which still has to connect while the other replicas
   * already have.
   */
  async #isExpected(): Promise<boolean> {
    const { keeper, log, clock } = this.#deps;
    const { lease } = keeper;
    const { wanted: target = null } = lease ?? {};
    if (this.#expectedSince === undefined || lease === undefined || target === null) return false;
    if (clock() - this.#expectedSince < this.#limit('patience')) return true;
    if (await keeper.change({ wanted: null }, lease))
      log(`can't switch over to ${target}: it is not replicating`, 'warn');
    return false;
  }

  #limit(name: keyof typeof PRIMARY_TIMING): number {
    return this.#deps.keeper.stretch(PRIMARY_TIMING[name]);
  }

  #accounts(): readonly string[] {
    return this.#deps.replicaAccounts();
  }

  #ownAccounts(): string[] {
    const { admin, heartbeat } = this.#deps;
    return [admin.user, heartbeat.user, ...this.#accounts()];
  }
}

/** Returns whether a replica could be the standby. */
function isFit(state: MemberState | undefined): state is MemberState {
  const isReplicating = state?.receives === true && state.applies === true;
  return isReplicating && state.data?.damage === undefined && state.isStopping !== true;
}
