/**
 * Manages one server of a semi-synchronously replicated database. The members decide among themselves through the
 * lease, and need no controller. Invariants:
 * - Every acknowledged write is on the primary and on the standby.
 * - A restarted server stays read-only, and serves no other member, until its data has been compared with the lease and
 *   with the other members' data.
 */
import { randomUUID } from 'node:crypto';
import { messageOf, sleep, untilTick } from '@holdfast/base';
import { GALERA, type DataReport } from '../recovery/data-report.ts';
import { beginBranch, withBranch } from './branches.ts';
import { CloneRole } from './clone-role.ts';
import type { ReplicationDependencies } from './dependencies.ts';
import { CandidateRole } from './candidate-role.ts';
import { heartbeatInterval, runHeartbeat } from './heartbeat.ts';
import { FinishingReads, READ_TIMING } from '../cluster/finishing-reads.ts';
import { isOpening, isStandby, type DatabaseLease } from '../cluster/lease.ts';
import type { MemberAddress, MemberState, RunningServer, ClusterMember } from '../cluster/member.ts';
import { ReconcilePace, type Rest } from '../cluster/reconcile-pace.ts';
import { afterAttempt, NO_BACKOFF } from '../cluster/timeouts.ts';
import { allowOnly, appliedPosition, openForWrites } from './replication-sql.ts';
import { PrimaryRole } from './primary-role.ts';
import { PrimaryReport } from './primary-report.ts';
import { ReplicaRole } from './replica-role.ts';
import { nextState, type ReplicationEvent, type ReplicationState } from './replication-state.ts';
import { StandbyRole } from './standby-role.ts';

/** All values are in ms. */
const TIMING = {
  renewal: 300,
  reconcile: 20,
  /** The pauses at rest. The standby's is the heartbeat's interval. */
  primaryRest: 2_000,
  replicaRest: 2_000,
  /** A primary whose server does not respond for this long is replaced, if a standby is there. */
  hang: 3_000,
  /** How long a member without a server waits for a failover to finish, before it starts the server for an election. */
  failover: 4_000,
  /** The minimum interval between the starts of two clones, if the first one fails. */
  clone: 1_000,
  response: 30_000,
} as const;

export class ReplicationMember implements ClusterMember {
  readonly #deps: ReplicationDependencies;
  readonly #pace: ReconcilePace;
  readonly #reads: FinishingReads;
  readonly #primary: PrimaryRole;
  readonly #replica: ReplicaRole;
  readonly #standby: StandbyRole;
  readonly #election: CandidateRole;
  readonly #clone: CloneRole;
  #state: ReplicationState;
  /** How many ms the current reconciliation has lasted, not counting time in which the agent itself was paused. */
  #stuckFor = 0;
  #reconcilingSince: number | undefined;
  #hasHung = false;
  #backoff = NO_BACKOFF;
  #problem: string | undefined;

  constructor(deps: ReplicationDependencies) {
    this.#deps = deps;
    this.#state = { kind: 'down', since: deps.clock() };
    this.#pace = new ReconcilePace(deps, TIMING.reconcile);
    this.#reads = new FinishingReads(deps.clock);
    this.#primary = new PrimaryRole(deps, this.#pace, this.#reads);
    this.#replica = new ReplicaRole(deps);
    this.#standby = new StandbyRole(deps, this.#replica, this.#pace);
    this.#election = new CandidateRole(deps, () => this.state());
    this.#clone = new CloneRole(deps);
  }

  #on(event: ReplicationEvent): void {
    this.#state = nextState(this.#state, event);
  }

  get #isOpen(): boolean {
    return this.#state.kind === 'writable';
  }

  /**
   * Whether the proxies should route writes here. This is the fence: a primary whose lease has expired gets no
   * connections, and no write is acknowledged once its standby has stopped receiving. Without a standby, no other
   * member can have taken over.
   */
  get acceptsWrites(): boolean {
    return this.#mayServe && !this.#primary.isClosed;
  }

  get isFencedByLease(): boolean {
    return this.#deps.keeper.hasStandby;
  }

  get #mayServe(): boolean {
    const { keeper } = this.#deps;
    return this.#isPrimary && (keeper.validFor > 0 || !keeper.hasStandby);
  }

  get #isPrimary(): boolean {
    const { keeper, server, self } = this.#deps;
    const { lease, held } = keeper;
    return this.#isOpen && server.isRunning && lease?.primary === self.id && lease.epoch === held;
  }

  get mayDonate(): boolean {
    const { lease } = this.#deps.keeper;
    const runId = this.#state.running?.runId;
    return this.#isPrimary || (lease !== undefined && runId !== undefined && isStandby(lease, runId));
  }

  get isResting(): boolean {
    return this.#pace.isResting;
  }

  async state(): Promise<MemberState> {
    const { node, server } = this.#deps;
    const running = server.isRunning ? this.#state.running : undefined;
    const stored = await server.describe();
    const problem = this.#currentProblem ?? stored.damage;
    if (running === undefined) return { role: 'down', problem, node, data: this.#withoutServer(stored) };
    const { session, runId } = running;
    const gtid = await appliedPosition(session).catch(() => undefined);
    const about = { life: runId, problem, gtid, node };
    // A fenced primary may have been replaced or may go on, so it has neither a role nor a final position.
    if (this.#isOpen && !this.#mayServe) return { ...about, role: 'down', data: stored };
    if (this.#isOpen) return { ...about, role: 'primary', data: { ...stored, position: gtid } };
    const { data, ...replicating } = await this.#replica.state(session, gtid);
    return { ...about, ...replicating, role: 'replica', data: { ...stored, ...data } };
  }

  get #currentProblem(): string | undefined {
    const { divergence, problem } = this.#replica;
    return this.#problem ?? this.#election.problem ?? this.#clone.problem ?? divergence ?? problem;
  }

  #withoutServer(stored: DataReport): DataReport {
    return canStartOn(stored) ? stored : { ...stored, position: null };
  }

  /** Runs until the signal is aborted, and leaves the server running. */
  async run(signal: AbortSignal): Promise<void> {
    const { keeper, clock } = this.#deps;
    const serving = (): RunningServer | undefined => (this.#isPrimary ? this.#state.running : undefined);
    this.#pace.start(signal);
    const others = [
      keeper.follow(signal),
      this.#renew(signal),
      runHeartbeat(this.#deps, this.#pace, () => this.#isOpen, signal),
      new PrimaryReport(this.#deps, this.#pace).run(serving, signal),
    ];
    while (!signal.aborted) {
      this.#reconcilingSince = clock();
      await this.#reconcile().catch((error: unknown) => this.#failed(error));
      this.#stuckFor = 0;
      this.#reconcilingSince = undefined;
      await this.#pace.pause(this.#rest(), signal);
    }
    await Promise.all(others);
  }

  /** Without this, a reboot soon after a schema change would look like a crash during it. */
  async prepareStop(): Promise<void> {
    const { running } = this.#state;
    if (running !== undefined && this.#deps.server.isRunning)
      await this.#replica.flushing.harden(running.session);
  }

  /** Returns undefined while there is something to do. */
  #rest(): Rest | undefined {
    const { keeper, others } = this.#deps;
    const running = this.#state.running;
    const { lease } = keeper;
    if (running === undefined || lease?.state !== 'active' || lease.standby === null) return undefined;
    if (lease.wanted !== null) return undefined;
    const [primary, standby] = [lease.primary, lease.standby.id].map((id) =>
      others.find((other) => other.id === id),
    );
    if (this.#isOpen)
      return this.#primary.isSteady ? { ms: TIMING.primaryRest, watching: standby } : undefined;
    return this.#replicaRest(isStandby(lease, running.runId), primary);
  }

  #replicaRest(isTheStandby: boolean, primary: MemberAddress | undefined): Rest | undefined {
    if (!this.#replica.isSteady) return undefined;
    const longest = this.#reads.isWaiting ? READ_TIMING.poll : Infinity;
    if (!isTheStandby) return { ms: Math.min(longest, TIMING.replicaRest) };
    const ms = Math.min(longest, heartbeatInterval(this.#deps.keeper, true));
    return this.#standby.isSteady ? { ms, watching: primary } : undefined;
  }

  async #reconcile(): Promise<void> {
    const { keeper, server, clock } = this.#deps;
    const { lease } = keeper;
    if (lease === undefined) return;
    if (this.#state.kind !== 'down' && !server.isRunning) this.#onExited();
    if (this.#state.kind === 'writable') await this.#asPrimary(lease, this.#state.running);
    else await this.#asOther(lease);
    if (clock() >= this.#backoff.until) this.#problem = undefined;
  }

  /** Reconciles a member that is not writable. */
  async #asOther(lease: DatabaseLease): Promise<void> {
    const isNamed = lease.primary === this.#deps.self.id && lease.state !== 'released';
    if (isNamed && lease.epoch === this.#state.claimed) await this.#open(lease);
    else if (isNamed && !isOpening(lease)) await this.#releaseLease(lease);
    else if (this.#state.kind === 'down') await this.#begin(lease);
    else await this.#asReplica(lease, this.#state.running);
  }

  async #asPrimary(lease: DatabaseLease, running: RunningServer): Promise<void> {
    const { keeper, self, server } = this.#deps;
    if (!this.#isPrimary) return this.#kill('kills its server: it no longer holds the lease');
    const { damage } = await server.describe();
    if (damage !== undefined && (await this.#hasSuccessor(lease)))
      return this.#kill(`kills its server: its data is corrupt (${damage})`);
    // The request is fulfilled. If it stayed, it would move the primary back here after the next failover.
    if (lease.wanted === self.id) await keeper.change({ wanted: null }, lease);
    const isRequested = lease.wanted !== null && lease.wanted !== self.id && lease.blocked === null;
    if (isRequested && (await this.#primary.switchOver(lease, running))) {
      this.#on({ kind: 'switched-over' });
      this.#replica.begin({ hasAll: true });
    } else await this.#primary.reconcile(lease, running);
  }

  /**
   * Releases the lease because the server that held it has stopped, so that a running standby can take over at once.
   */
  async #releaseLease(lease: DatabaseLease): Promise<void> {
    const { keeper } = this.#deps;
    const hung = this.#hasHung ? keeper.backoff() : {};
    if (await keeper.change({ state: 'released', ...hung }, lease)) this.#hasHung = false;
  }

  async #asReplica(lease: DatabaseLease, running: RunningServer): Promise<void> {
    const stored = await this.#deps.server.describe();
    if (await this.#standby.watch(lease, running, stored.damage)) return this.#failOver(lease, running);
    await this.#reads.reconcile(running);
    const isActive = lease.state === 'active';
    if (isActive && belongsTo(lease, stored) && this.#standby.mayReceive)
      await this.#replica.reconcile(lease, running, stored);
    const cause = faultOf(lease, stored) ?? this.#replica.divergence;
    if (cause !== undefined && (await this.#clone.isDue(cause, lease, running))) await this.#replaceData();
    else if (isActive && this.#replica.isReceiving) this.#election.reset();
    else await this.#elect(lease, running);
  }

  /** Promotes this member, which is the standby, because the primary is gone. */
  async #failOver(lease: DatabaseLease, running: RunningServer): Promise<void> {
    this.#on({ kind: 'claimed', epoch: lease.epoch + 1 });
    if (await this.#standby.claim(lease, running)) await this.#openNow();
  }

  async #elect(lease: DatabaseLease, running: RunningServer | undefined): Promise<void> {
    const { keeper, log } = this.#deps;
    const won = await this.#election.hold(lease, this.#replica.hasAll);
    if (won === undefined) return;
    const position = running && (await this.#replica.drain(running));
    const reached =
      won.isNew || position === undefined
        ? undefined
        : { position, branches: withBranch(lease.branches, position, Date.now()) };
    if (!won.isNew && reached === undefined) return;
    this.#on({ kind: 'claimed', epoch: won.epoch });
    if (!(await keeper.change({ ...won.claim, ...reached }, lease))) return;
    log(
      reached === undefined
        ? 'begins a new history with its data'
        : `has the newest data, at ${reached.position}`,
    );
    await this.#openNow();
  }

  /** Reconciles a member that has no running server. */
  async #begin(lease: DatabaseLease): Promise<void> {
    const { server, clock } = this.#deps;
    const stored = await server.describe();
    const hasPrimary = await this.#election.hasPrimary(lease);
    if (clock() < this.#backoff.until) return;
    if (hasPrimary) return this.#join(lease, stored);
    await this.#elect(lease, undefined);
    if (this.#state.kind !== 'down' || !canStartOn(stored)) return;
    if (await this.#isElectionDue(lease, this.#state.since)) await this.#start('primary');
  }

  /**
   * Joins as a replica. The primary has every acknowledged write, so this server may discard its unacknowledged ones.
   */
  async #join(lease: DatabaseLease, stored: DataReport): Promise<void> {
    const cause = faultOf(lease, stored) ?? this.#deps.server.obstacle;
    if (cause !== undefined && (await this.#clone.isDue(cause, lease))) await this.#replaceData();
    else if (cause === undefined || (belongsTo(lease, stored) && this.#clone.problem !== undefined))
      await this.#start('replica');
  }

  /**
   * For an election the server keeps every transaction of its binary log, since it may have the only copy. A former primary then needs a
   * clone if another member wins, so it lets a failover that is under way finish first.
   */
  async #isElectionDue({ state, primary, standby }: DatabaseLease, downSince: number): Promise<boolean> {
    const { keeper, self, others, fetchState, clock } = this.#deps;
    const waited = Math.min(keeper.unresponsiveFor, clock() - downSince);
    if (waited > keeper.stretch(TIMING.failover)) return true;
    if (state !== 'released') return false;
    const successor = others.find(({ id }) => id === standby?.id);
    if (primary !== self.id || successor === undefined) return true;
    const successorState = await fetchState(successor);
    return successorState !== undefined && successorState.life !== standby?.life;
  }

  async #replaceData(): Promise<void> {
    const { server, clock } = this.#deps;
    server.kill();
    await server.ended;
    this.#onExited();
    this.#backoff = { ...this.#backoff, until: clock() + TIMING.clone };
    await this.#clone.clone();
    this.#backoff = NO_BACKOFF;
  }

  async #start(as: 'primary' | 'replica'): Promise<RunningServer> {
    const { server, admin, withdrawn, log, clock } = this.#deps;
    const runId = randomUUID().slice(0, 8);
    // No proxy can be routing to a database that has never existed.
    if ((await server.describe()).hasData) await withdrawn();
    this.#backoff = afterAttempt(this.#backoff, clock());
    await server.start(as, runId);
    void server.ended.then(() => this.#pace.alert());
    const running = { session: await server.connect(admin, TIMING.response), runId };
    this.#backoff = NO_BACKOFF;
    await this.#replica.recover(running);
    log(`its server has started ${as === 'replica' ? 'as a replica' : 'read-only'}`);
    this.#on({ kind: 'connected', running });
    return running;
  }

  async #openNow(): Promise<void> {
    const { lease } = this.#deps.keeper;
    if (lease !== undefined && lease.epoch === this.#state.claimed) await this.#open(lease);
  }

  /**
   * Makes this member the writable primary. Every step is idempotent. The data is stamped and the lease has a position
   * before the first write.
   */
  async #open(lease: DatabaseLease): Promise<void> {
    const { keeper, server, log } = this.#deps;
    const { epoch, history, alone, branches } = lease;
    // The response to its claim may have been lost.
    if (keeper.held !== epoch && !(await keeper.change({ renewals: lease.renewals + 1 }, lease))) return;
    const { session } = this.#state.running ?? (await this.#start('primary'));
    await this.#replica.flushing.harden(session);
    await server.noteHistory(history, epoch);
    server.acceptDamage();
    // The record of a relaxed run may still hold that damage.
    await server.relaxed.clear();
    const hasPosition =
      lease.position !== null ||
      (await keeper.insist({ position: await appliedPosition(session) }, { epoch }));
    if (!hasPosition) return;
    await beginBranch(session, branches);
    await openForWrites(session, { alone });
    await allowOnly(session, this.#deps.replicaAccounts(), this.#deps.replicaAccounts());
    this.#primary.begin();
    this.#replica.begin();
    this.#election.reset();
    this.#stuckFor = 0;
    this.#on({ kind: 'opened' });
    if (await keeper.insist({ state: 'active' }, { epoch })) log('is the primary and accepts writes');
  }

  #onExited(): void {
    const { keeper, clock } = this.#deps;
    keeper.dropHold();
    this.#state.running?.session.close();
    this.#on({ kind: 'exited', at: clock() });
    this.#reads.forget();
    this.#replica.begin();
  }

  /** Renews the lease through the store whenever the standby's acknowledgements do not renew it. */
  async #renew(signal: AbortSignal): Promise<void> {
    const { keeper, clock } = this.#deps;
    while (!signal.aborted) {
      await keeper.untilHeld(signal);
      // A hang is acted on as soon as it has lasted too long, and not only at the next renewal.
      const left = keeper.stretch(TIMING.hang) - this.#stuckFor;
      const usual = this.isResting ? untilTick(heartbeatInterval(keeper, true), clock()) : TIMING.renewal;
      const pause = left > 0 ? Math.min(left, usual) : usual;
      await sleep(pause, signal);
      // A wait for the lease's store says nothing about the server.
      if (!keeper.isWriting) this.#stuckFor += Math.min(pause, clock() - (this.#reconcilingSince ?? clock()));
      const { held, lease } = keeper;
      if (held !== undefined && held === this.#state.claimed && lease !== undefined)
        await this.#keepLease(held, lease);
    }
  }

  async #keepLease(held: number, lease: DatabaseLease): Promise<void> {
    const { keeper, self } = this.#deps;
    if (lease.epoch !== held || lease.primary !== self.id)
      this.#kill('kills its server: another member is the primary');
    else if (await this.#isToBeReplaced(lease)) {
      this.#hasHung = true;
      this.#kill('kills its server: it no longer responds');
    } else if (keeper.hasRoomForWrite && (!this.#isOpen || keeper.validFor < keeper.term / 2))
      await keeper.change({ renewals: lease.renewals + 1 }, lease);
  }

  async #isToBeReplaced(lease: DatabaseLease): Promise<boolean> {
    const hangs = (): boolean => this.#isOpen && this.#stuckFor >= this.#deps.keeper.stretch(TIMING.hang);
    return hangs() && (await this.#hasSuccessor(lease)) && hangs();
  }

  /** A primary is killed only when the standby is there to replace it. */
  async #hasSuccessor({ standby }: DatabaseLease): Promise<boolean> {
    const { others, fetchRunning } = this.#deps;
    const successor = others.find(({ id }) => id === standby?.id);
    const state = successor && (await fetchRunning(successor));
    return state !== undefined && state.life === standby?.life && state.data?.damage === undefined;
  }

  #kill(message: string): void {
    const { keeper, server, log } = this.#deps;
    keeper.dropHold();
    const wasKilled = this.#state.kind !== 'down' && this.#state.isKilled === true;
    this.#on({ kind: 'killed' });
    if (wasKilled) return;
    server.kill();
    log(message, 'error');
  }

  #failed(error: unknown): void {
    const problem = messageOf(error);
    this.#pace.alert();
    if (problem !== this.#problem) this.#deps.log(problem, 'warn');
    this.#problem = problem;
    if (this.#state.running !== undefined) {
      void this.#reconnect(this.#state.running);
      return;
    }
    // A start has failed, so whatever was claimed for it has to be decided again.
    this.#deps.server.kill();
    this.#onExited();
  }

  /** Reopens the admin connection, which does not reconnect by itself. */
  async #reconnect(running: RunningServer): Promise<void> {
    const { server, admin } = this.#deps;
    if (!server.isRunning) return;
    running.session.close();
    const session = await server.connect(admin, TIMING.response).catch(() => undefined);
    if (session === undefined) return;
    if (this.#state.running === running) this.#on({ kind: 'connected', running: { ...running, session } });
    else session.close();
  }
}

/** Returns whether the data belongs to the lease's database. */
function belongsTo({ history }: DatabaseLease, stored: DataReport): boolean {
  return stored.hasData && (history === null || stored.history === history);
}

/** Returns why the data must be re-cloned, or undefined if it is usable. */
function faultOf(lease: DatabaseLease, stored: DataReport): string | undefined {
  return belongsTo(lease, stored) ? stored.damage : 'it has no data of this database';
}

/**
 * Returns whether a server could report a GTID position for this data. Data from a single server or from Galera has
 * none.
 */
function canStartOn({ hasData, history, damage }: DataReport): boolean {
  return hasData && history !== undefined && history !== GALERA && damage === undefined;
}
