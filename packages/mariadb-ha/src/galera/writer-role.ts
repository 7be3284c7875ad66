/**
 * The role that makes one Galera server the primary, which by default is the only writer. A new primary first applies everything
 * that the cluster has, so a read at the write address always sees every acknowledged write. With `writers: all` the primary still
 * runs migrations and events and keeps the lease, but a server stays writable when it loses this role.
 */
import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { messageOf, sleep } from '@holdfast/base';
import { isFatal } from '@holdfast/mariadb';
import { connectionsExcept, migratorConnections, killConnections } from '../cluster/connections.ts';
import { timeoutsChange } from '../cluster/lease-keeper.ts';
import { isFailoverHeld } from '../cluster/failover-hold.ts';
import { FinishingReads } from '../cluster/finishing-reads.ts';
import { claimOf, failoverOf, type DatabaseLease, type LeaseChange } from '../cluster/lease.ts';
import type { MemberState, RunningServer } from '../cluster/member.ts';
import { SwitchoverGate } from '../cluster/switchover-gate.ts';
import type { GaleraDependencies } from './dependencies.ts';
import { flushedPositions } from './last-writers.ts';
import { positionText } from './position.ts';
import { durablePosition, type WsrepStatus } from './wsrep-status.ts';
import { differs } from '../verify/comparison-record.ts';
import { anotherStays, CATCH_UP, untilNoOtherStopping } from './stop-together.ts';

/** All values are in ms. */
const TIMING = {
  /** How long the writer may be unresponsive, or not synced, before a failover. */
  unresponsive: 1_000,
  behind: 5_000,
  /** The head start of the standby that the lease names. */
  turn: 200,
  /** How often the writer records its position and the standby in the lease. */
  note: 1_000,
  /** How often the writer polls its server while it waits for the lease store or for other members. */
  poll: 100,
  /**
   * A write is committed at most `commit` after it was sent. The cluster counts as idle after `idle` without a write.
   */
  commit: 200,
  idle: 500,
} as const;

/**
 * An `open` member accepts writes. A `fenced` one fails the proxies' checks, but its server may be writable or a proxy may still
 * route writes to it. No other member may become writable until this one is `closed`.
 */
type WriterState = 'closed' | 'open' | 'fenced';

export class WriterRole {
  readonly #deps: GaleraDependencies;
  readonly #gate: SwitchoverGate;
  readonly #reads: FinishingReads;
  readonly #staysWritable: () => boolean;
  #recordedAt = 0;
  #openedAt = 0;
  /** Membership changes also advance Galera's position, so the position of the last write is tracked separately. */
  #lastWrite: { readonly count: number; readonly at: number; readonly position: string | null } = {
    count: -1,
    at: 0,
    position: null,
  };
  #missingSince: number | undefined;
  #behindSince: number | undefined;
  state: WriterState = 'closed';

  /** @param staysWritable returns whether the server accepts writes without this role too */
  constructor(deps: GaleraDependencies, staysWritable: () => boolean) {
    this.#deps = deps;
    this.#staysWritable = staysWritable;
    this.#gate = new SwitchoverGate(deps);
    this.#reads = new FinishingReads(deps.clock);
  }

  /** Another member is the writer, and was synced at the last poll. */
  get isFollowing(): boolean {
    return this.state === 'closed' && this.#behindSince === undefined && this.#missingSince === undefined;
  }

  #fence(): void {
    if (this.state === 'open') this.state = 'fenced';
  }

  /** Called when the server has exited. */
  async onExited(lease: DatabaseLease): Promise<void> {
    this.state = 'closed';
    await this.releaseLease(lease);
  }

  /**
   * Releases the lease when the server is outside the cluster. It rejects all queries then, so another member may take
   * over at once.
   */
  async releaseLease(lease: DatabaseLease): Promise<void> {
    const { keeper, self } = this.#deps;
    const { primary, state } = lease;
    this.#fence();
    this.#missingSince = undefined;
    if (primary === self.id && state === 'active') await keeper.change({ state: 'released' }, lease);
  }

  /**
   * Records the last write before a clean shutdown. Any member that has that write may then bootstrap without this
   * member's volume.
   */
  async stop(
    lease: DatabaseLease,
    running: RunningServer,
    pollStatus: () => Promise<WsrepStatus>,
  ): Promise<void> {
    const { others, fetchState } = this.#deps;
    if (await this.#isAnotherJoining()) return;
    if (lease.writers !== 'one') {
      await running.session.run(CATCH_UP);
      // Other members may go on writing.
      if (anotherStays((await pollStatus()).size, await Promise.all(others.map(fetchState)))) return;
      if (!(await untilNoOtherStopping(this.#deps, 'isWritable'))) return;
      await running.session.run(CATCH_UP);
    }
    if (!(await this.#endWrites(lease, running))) return;
    const status = await pollStatus();
    this.#followWrites(status);
    // The server may still be killed during its shutdown, and the lease must not get ahead of its disk.
    await durablePosition(running.session, status);
    await this.#deps.keeper.change(
      { activity: 'final', position: this.#lastWrite.position ?? lease.position },
      { epoch: lease.epoch },
    );
  }

  /**
   * Makes a server that is about to stop read-only. A write or a lock that is in the way would be cut by the shutdown anyway.
   * @returns whether it now rejects writes
   */
  async #endWrites(lease: DatabaseLease, { session }: RunningServer): Promise<boolean> {
    if (!(await this.#gate.close(session, lease))) {
      await killConnections(session, await connectionsExcept(session, [this.#deps.admin.user]));
      if (!(await this.#gate.close(session, lease))) return false;
    }
    this.#fence();
    return true;
  }

  #followWrites({ replicated, received, kept }: WsrepStatus): void {
    const count = replicated + (this.#deps.isMultiPrimary ? received : 0);
    const now = this.#deps.clock();
    const at = count === this.#lastWrite.count ? this.#lastWrite.at : now;
    if (now - at < TIMING.commit)
      this.#lastWrite = { count, at, position: kept === undefined ? null : positionText(kept) };
  }

  /**
   * Revalidates the writer after it was frozen. Its server may rejoin the cluster before the agent learns of a
   * failover.
   */
  async revalidate(lease: DatabaseLease, { session }: RunningServer): Promise<void> {
    const { self, server, log } = this.#deps;
    // It catches up even if it was replaced, because making it read-only while it is still joining could block all
    // writes.
    await session.run(CATCH_UP).catch((error: unknown) => {
      if (lease.primary !== self.id && isFatal(error)) {
        log(`kills its server: it was replaced and does not catch up (${messageOf(error)})`, 'error');
        server.process.kill();
      }
      throw error;
    });
    if (!(await this.#isOnlyWriter(lease))) this.#fence();
  }

  /** @param pollStatus refreshes the server's status */
  async reconcile(
    lease: DatabaseLease,
    running: RunningServer,
    status: WsrepStatus,
    pollStatus: () => Promise<WsrepStatus>,
  ): Promise<void> {
    const { self, keeper, log } = this.#deps;
    if (lease.primary !== self.id) {
      if (this.state !== 'closed') await this.#stepDown(running);
      else if (status.isSynced) await this.#watchWriter(lease, running);
      await this.#reads.reconcile(running);
    } else if (this.state === 'open') {
      if (!(await this.#switchOver(lease, running)))
        await this.#recordProgress(lease, running, status, pollStatus);
    } else if (status.isSynced && (await this.#isOnlyWriter(lease))) {
      await running.session.run(CATCH_UP);
      if (!(await this.#recordWriter(lease, running, await pollStatus()))) return;
      // The earlier status could expire just as the first clients connect, and disconnect them.
      await pollStatus();
      await this.#open(running);
      await whilePolling(keeper.insist({ state: 'active', blocked: null }, lease), pollStatus);
      log('is the primary and accepts writes');
    }
  }

  /** Claims the lease once the writer is gone and it is this member's turn. */
  async #watchWriter(lease: DatabaseLease, { session }: RunningServer): Promise<void> {
    const { primary, state } = lease;
    const { others, fetchState, hasExited, keeper, clock } = this.#deps;
    const writer = others.find(({ id }) => id === primary);
    const now = clock();
    const hasLeft = writer === undefined || state === 'released' || (await hasExited(writer));
    const isGone = hasLeft || this.#isLost(await fetchState(writer));
    this.#missingSince = isGone ? (this.#missingSince ?? now) : undefined;
    if (this.#missingSince === undefined || now - this.#missingSince < this.#turn(lease)) return;
    if (await isFailoverHeld(this.#deps, lease, session)) return;
    await this.#failOver(lease, hasLeft ? {} : keeper.backoff());
  }

  /** Returns how many ms this member leaves to the standby. */
  #turn({ standby }: DatabaseLease): number {
    return standby?.id === this.#deps.self.id ? 0 : TIMING.turn;
  }

  #isLost(state: MemberState | undefined): boolean {
    const now = this.#deps.clock();
    const { isPart = false, isSynced = false } = state?.galera ?? {};
    this.#behindSince = isSynced ? undefined : (this.#behindSince ?? now);
    const behindFor = now - (this.#behindSince ?? now);
    return behindFor > this.#deps.keeper.stretch(isPart ? TIMING.behind : TIMING.unresponsive);
  }

  async #failOver(lease: DatabaseLease, backoff: LeaseChange): Promise<void> {
    const { epoch, primary, history } = lease;
    const { keeper, self, log } = this.#deps;
    // A lease that was lost needs a new history.
    const next = {
      ...claimOf(self.id, epoch + 1),
      ...failoverOf(lease, Date.now()),
      history: history ?? randomUUID(),
      ...backoff,
    };
    if (await keeper.change(next, { epoch }))
      log(`takes over as the primary from ${primary ?? 'no other member'}`);
    this.#missingSince = undefined;
    this.#behindSince = undefined;
  }

  /**
   * Returns whether no other member can still be reached as the writer, where clients would miss the writes made here.
   * A member in an unknown state may have taken over, unless this one can still update the lease.
   */
  async #isOnlyWriter(lease: DatabaseLease): Promise<boolean> {
    const { others, fetchState, hasExited, keeper, isMultiPrimary } = this.#deps;
    if (!isMultiPrimary && lease.writers === 'all') {
      await keeper.change({ writers: 'closing' }, lease);
      return false;
    }
    const roles = await Promise.all(
      others.map(async (other) => {
        const [isOver, state] = await Promise.all([hasExited(other), fetchState(other)]);
        if (isOver) return 'ended';
        return !isMultiPrimary && state?.galera?.isCoWriter === true ? 'primary' : state?.role;
      }),
    );
    if (roles.includes('primary')) return false;
    if (roles.every((role) => role === 'replica' || role === 'ended')) return true;
    return keeper.change({ renewals: lease.renewals + 1 }, lease);
  }

  /**
   * Records that the last writes are on this member's disk from now on, which must precede its first write. The server must already
   * have applied all of the cluster's writes.
   * @returns false if another member has become the primary
   */
  async #recordWriter(
    lease: DatabaseLease,
    { session }: RunningServer,
    status: WsrepStatus,
  ): Promise<boolean> {
    const { keeper, self, isMultiPrimary } = this.#deps;
    const position = await durablePosition(session, status);
    const writers = isMultiPrimary ? 'all' : 'one';
    const flushed = flushedPositions({ ...lease, writers }, [self.id, position]);
    return keeper.insist({ position, flushed, activity: 'busy', writers }, lease);
  }

  async #open({ session }: RunningServer): Promise<void> {
    await session.run('SET GLOBAL read_only = 0');
    this.state = 'open';
    this.#recordedAt = 0;
    this.#openedAt = this.#deps.clock();
    this.#lastWrite = { count: -1, at: 0, position: null };
    this.#gate.reset();
    this.#reads.forget();
  }

  /** Rejects writes before killing connections, so that every client has been told whether its write committed. */
  async #close(running: RunningServer, cause: 'switchover' | 'failover'): Promise<void> {
    const { admin, withdrawn } = this.#deps;
    const { session } = running;
    const staysWritable = this.#staysWritable();
    if (!staysWritable) await session.run('SET GLOBAL read_only = 1');
    this.#fence();
    this.#reads.forget();
    // On a server that stays writable, a running statement could go on to write.
    const sparesReads = cause === 'switchover' && !staysWritable;
    await Promise.all([withdrawn(), sparesReads && this.#reads.note(running)]);
    const connections = staysWritable
      ? migratorConnections(session)
      : connectionsExcept(session, [admin.user]);
    await this.#reads.closeOthers(running, await connections);
    this.state = 'closed';
  }

  /**
   * Steps down after another member has taken over. A server that hangs while becoming read-only stops applying writes,
   * so it is killed and rejoins.
   */
  async #stepDown(running: RunningServer): Promise<void> {
    const { server, log } = this.#deps;
    await this.#close(running, 'failover').catch((error: unknown) => {
      log(`kills its server: it does not become read-only (${messageOf(error)})`, 'error');
      server.process.kill();
    });
  }

  async #switchOver(lease: DatabaseLease, running: RunningServer): Promise<boolean> {
    const { wanted: target, epoch, blocked } = lease;
    const { self, keeper } = this.#deps;
    // The request is fulfilled. If it stayed, it would move the writer back here after the next failover.
    if (target === self.id) await keeper.change({ wanted: null }, { epoch });
    if (target === null) this.#gate.reset();
    if (target === null || target === self.id || blocked !== null) return false;
    return !(await this.#gate.isHeld(target, lease)) && this.#switchOverTo(target, lease, running);
  }

  async #switchOverTo(target: string, lease: DatabaseLease, running: RunningServer): Promise<boolean> {
    const { epoch } = lease;
    const { others, fetchState, keeper, log } = this.#deps;
    const states = await Promise.all(others.filter(({ id }) => id === target).map(fetchState));
    if (!states.some((state) => state?.galera?.isSynced)) {
      if (await keeper.change({ wanted: null }, { epoch }))
        log(`can't switch over to ${target}: it is not synced`, 'warn');
      return false;
    }
    if (!(await this.#closeForSwitchover(target, lease, running))) return false;
    if (await keeper.insist(claimOf(target, epoch + 1), { epoch }))
      log(`steps down in a switchover to ${target}`);
    return true;
  }

  async #closeForSwitchover(target: string, lease: DatabaseLease, running: RunningServer): Promise<boolean> {
    const { session } = running;
    const mayClose = !(await this.#isAnotherJoining()) && (await this.#gate.isClear(session, lease));
    if (!mayClose) return false;
    const isClosed = this.#staysWritable()
      ? this.#deps.clients.drainPrimary()
      : await this.#gate.closeFor(target, session, lease);
    if (!isClosed) return false;
    await this.#close(running, 'switchover');
    return true;
  }

  /** A server that is made read-only while another one joins can hang forever. */
  async #isAnotherJoining(): Promise<boolean> {
    const { others, fetchState } = this.#deps;
    const states = await Promise.all(others.map(fetchState));
    // A member that stops after it has joined no longer polls its server, so it does not report its part in the cluster.
    return states.some(
      ({ galera, isStopping, life } = { role: 'down' }) =>
        galera?.runs === true && !galera.isPart && (isStopping !== true || life === undefined),
    );
  }

  /**
   * Records the position and the standby in the lease. Its steps are slow while other members clone this one, and
   * together they could outlast the server's status. The proxies would then cut all clients, so it is polled in between.
   */
  async #recordProgress(
    lease: DatabaseLease,
    { session }: RunningServer,
    status: WsrepStatus,
    pollStatus: () => Promise<unknown>,
  ): Promise<void> {
    const { keeper, self, others, fetchState, clock } = this.#deps;
    this.#followWrites(status);
    const activity = clock() - this.#lastWrite.at > TIMING.idle ? 'idle' : 'busy';
    // The lease must not go on saying idle while writes are taken.
    const isOutdated = activity === 'busy' && lease.activity !== 'busy';
    const isDue = clock() - this.#recordedAt >= TIMING.note && keeper.hasRoomForWrite;
    if (!isOutdated && !isDue) return;
    this.#recordedAt = clock();
    const states = await whilePolling(Promise.all(others.map(fetchState)), pollStatus);
    const synced = others.flatMap(({ id }, index) => {
      const { life = '', galera } = states[index] ?? {};
      return galera?.isSynced === true ? [{ id, life }] : [];
    });
    const standby = standbyAmong(synced, lease);
    await pollStatus();
    const position = await durablePosition(session, status);
    await pollStatus();
    const cleared = lease.blocked === null ? {} : { blocked: null, wanted: null };
    const reported = others.map(({ id }, index) => [id, states[index]?.galera?.flushed] as const);
    const next = {
      standby,
      position,
      flushed: flushedPositions(lease, [self.id, position], reported),
      activity,
      ...cleared,
      ...timeoutsChange(keeper, lease, clock() - this.#openedAt),
    } as const;
    if (!isDeepStrictEqual({ ...lease, ...next }, lease))
      await whilePolling(keeper.change(next, lease), pollStatus);
  }
}

/** Keeps the status fresh during a wait that says nothing about the server's health. */
async function whilePolling<T>(work: Promise<T>, pollStatus: () => Promise<unknown>): Promise<T> {
  const over = new AbortController();
  const settled = work.catch(() => undefined).finally(() => over.abort());
  try {
    for (;;) {
      await sleep(TIMING.poll, over.signal);
      if (over.signal.aborted) return await work;
      await pollStatus();
    }
  } finally {
    // A failed poll must not leave a write behind that could undo the next change of the lease.
    await settled;
  }
}

/** Keeps the standby, unless it differs from the primary and another synced member does not. */
function standbyAmong(
  synced: readonly NonNullable<DatabaseLease['standby']>[],
  lease: DatabaseLease,
): DatabaseLease['standby'] {
  const agreeing = synced.filter(({ id }) => !differs(lease, id));
  const choice = agreeing.length > 0 ? agreeing : synced;
  return choice.find(({ id }) => id === lease.standby?.id) ?? choice[0] ?? null;
}
