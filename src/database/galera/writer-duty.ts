/**
 * The role that makes one Galera server the writer. Galera allows several writers, but their transactions would
 * conflict. A new writer first applies everything that the cluster has, so a read at the write address always sees
 * every acknowledged write.
 */
import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '../../base/errors.ts';
import { end, othersThan } from '../replication/connections.ts';
import { timeoutsChange } from '../replication/lease-keeper.ts';
import { claimOf, type Lease } from '../replication/lease.ts';
import type { MemberState, Running } from '../replication/member-parts.ts';
import { SwitchoverGate } from '../replication/refuse-writes.ts';
import { isFatal } from '../server-error.ts';
import type { GroupStatus } from './group-status.ts';
import type { GaleraMemberParts } from './member-parts.ts';
import { positionText } from './position.ts';

/** All values are in ms. */
const TIMING = {
  /** How long the writer may be unresponsive, or not synced, before a failover. */
  silent: 1_000,
  behind: 5_000,
  /** The head start of the standby that the lease names. */
  turn: 200,
  /** How often the writer records its position and the standby in the lease. */
  note: 1_000,
  /**
   * A write is committed at most `commit` after it was sent. The cluster counts as idle after `idle` without a write.
   */
  commit: 200,
  idle: 500,
} as const;

/**
 * This query returns once the server has applied all of the cluster's writes, and succeeds only in the primary
 * component.
 */
const CATCH_UP = 'SET STATEMENT wsrep_sync_wait = 1 FOR SELECT 1';

export class WriterDuty {
  readonly #parts: GaleraMemberParts;
  readonly #gate: SwitchoverGate;
  #notedAt = 0;
  #openedAt = 0;
  /** Membership changes also advance Galera's position, so the position of the last write is tracked separately. */
  #lastWrite: { readonly count: number; readonly at: number; readonly position: string | null } = {
    count: -1,
    at: 0,
    position: null,
  };
  /** The last writer was replaced for being unresponsive. */
  #hasTimedOut = false;
  #missingSince: number | undefined;
  #behindSince: number | undefined;
  /** This member accepts writes, and the proxies should route them here. */
  isOpen = false;
  /**
   * The server is writable, or a proxy may still route writes here. No other member may become writable until this is
   * false.
   */
  isReached = false;

  constructor(parts: GaleraMemberParts) {
    this.#parts = parts;
    this.#gate = new SwitchoverGate(parts.keeper, parts.clock);
  }

  /** Called when the server has exited. */
  async end(lease: Lease): Promise<void> {
    this.isReached = false;
    await this.lose(lease);
  }

  /**
   * Releases the lease when the server is outside the cluster. It rejects all queries then, so another member may take
   * over at once.
   */
  async lose(lease: Lease): Promise<void> {
    const { keeper, self } = this.#parts;
    const { primary, state } = lease;
    this.isOpen = false;
    this.#missingSince = undefined;
    if (primary === self.id && state === 'active') await keeper.change({ state: 'released' }, lease);
  }

  /**
   * Records the last write before a clean shutdown. Any member that has that write may then bootstrap without this
   * member's volume.
   */
  async stop(lease: Lease, running: Running, look: () => Promise<GroupStatus>): Promise<void> {
    if (await this.#isAnotherJoining()) return;
    if (!(await this.#gate.close(running.session, lease))) return;
    this.isOpen = false;
    this.#followWrites(await look());
    await this.#parts.keeper.change(
      { activity: 'final', position: this.#lastWrite.position ?? lease.position },
      { epoch: lease.epoch },
    );
  }

  #followWrites({ replicated: count, kept }: GroupStatus): void {
    const now = this.#parts.clock();
    const at = count === this.#lastWrite.count ? this.#lastWrite.at : now;
    if (now - at < TIMING.commit)
      this.#lastWrite = { count, at, position: kept === undefined ? null : positionText(kept) };
  }

  /**
   * Revalidates the writer after it was frozen. Its server may rejoin the cluster before the agent learns of a
   * failover.
   */
  async wake(lease: Lease, { session }: Running): Promise<void> {
    const { self, server, log } = this.#parts;
    // It catches up even if it was replaced, because making it read-only while it is still joining could block all
    // writes.
    await session.run(CATCH_UP).catch((error: unknown) => {
      if (lease.primary !== self.id && isFatal(error)) {
        log(`kills its server: it was replaced and does not catch up (${messageOf(error)})`, 'error');
        server.process.kill();
      }
      throw error;
    });
    this.isOpen = await this.#isOnlyOne(lease);
  }

  /** @param look refreshes the server's status */
  async tend(
    lease: Lease,
    running: Running,
    status: GroupStatus,
    look: () => Promise<unknown>,
  ): Promise<void> {
    const { self, log } = this.#parts;
    if (lease.primary !== self.id) {
      if (this.isReached) await this.#giveWay(running);
      else if (status.isSynced && (await this.#isFree(lease))) await this.#follow(lease);
    } else if (this.isOpen) {
      if (!(await this.#handOver(lease, running))) await this.#note(lease, running, status);
    } else if (status.isSynced && (await this.#isOnlyOne(lease))) {
      await running.session.run(CATCH_UP);
      // Catching up lasts until the previous writer is evicted. The earlier status would expire just as the first
      // clients connect, and disconnect them.
      await look();
      await this.#open(lease, running, status);
      log('is the primary and accepts writes');
    }
  }

  /** Returns whether the writer is gone and this member may claim the lease. */
  async #isFree({ primary, state, standby }: Lease): Promise<boolean> {
    const { others, self, ask, hasEnded, clock } = this.#parts;
    const writer = others.find(({ id }) => id === primary);
    const now = clock();
    const hasLeft = writer === undefined || state === 'released' || (await hasEnded(writer));
    const isGone = hasLeft || this.#isLost(await ask(writer));
    this.#hasTimedOut = !hasLeft;
    if (!isGone) {
      this.#missingSince = undefined;
      return false;
    }
    this.#missingSince ??= now;
    return standby?.id === self.id || now - this.#missingSince >= TIMING.turn;
  }

  #isLost(state: MemberState | undefined): boolean {
    const now = this.#parts.clock();
    const { isPart = false, isSynced = false } = state?.galera ?? {};
    this.#behindSince = isSynced ? undefined : (this.#behindSince ?? now);
    const behindFor = now - (this.#behindSince ?? now);
    return behindFor > this.#parts.keeper.stretch(isPart ? TIMING.behind : TIMING.silent);
  }

  async #follow(lease: Lease): Promise<void> {
    const { epoch, primary, history } = lease;
    const { keeper, self, log } = this.#parts;
    const backoff = this.#hasTimedOut ? keeper.backoff() : {};
    // A lease that was lost needs a new history.
    const next = { ...claimOf(self.id, epoch + 1), history: history ?? randomUUID(), ...backoff };
    if (await keeper.change(next, { epoch }))
      log(`takes over as the primary from ${primary ?? 'no other member'}`);
    this.#missingSince = undefined;
    this.#behindSince = undefined;
  }

  /**
   * Returns whether no other member can still be reached as the writer, where clients would miss the writes made here.
   * A member in an unknown state may have taken over, unless this one can still update the lease.
   */
  async #isOnlyOne(lease: Lease): Promise<boolean> {
    const { others, ask, hasEnded, keeper } = this.#parts;
    const roles = await Promise.all(
      others.map(async (other) => {
        const [isOver, state] = await Promise.all([hasEnded(other), ask(other)]);
        return isOver ? 'ended' : state?.role;
      }),
    );
    if (roles.includes('primary')) return false;
    if (roles.every((role) => role === 'replica' || role === 'ended')) return true;
    return keeper.change({ renewals: lease.renewals + 1 }, lease);
  }

  /** Makes the server writable. It must already have applied all of the cluster's writes. */
  async #open(lease: Lease, { session }: Running, status: GroupStatus): Promise<void> {
    const { keeper } = this.#parts;
    await session.run('SET GLOBAL read_only = 0');
    this.isOpen = true;
    this.isReached = true;
    this.#notedAt = 0;
    this.#openedAt = this.#parts.clock();
    this.#lastWrite = { count: -1, at: 0, position: null };
    this.#gate.reset();
    const position = await keptPosition(session, status);
    await keeper.insist({ state: 'active', position, activity: 'busy', blocked: null }, lease);
  }

  /** Rejects writes before killing connections, so that every client has been told whether its write committed. */
  async #close({ session }: Running): Promise<void> {
    const { admin, withdrawn } = this.#parts;
    await session.run('SET GLOBAL read_only = 1');
    this.isOpen = false;
    await withdrawn();
    await end(session, await othersThan(session, [admin.user]));
    this.isReached = false;
  }

  /**
   * Steps down after another member has taken over. A server that hangs while becoming read-only stops applying writes,
   * so it is killed and rejoins.
   */
  async #giveWay(running: Running): Promise<void> {
    const { server, log } = this.#parts;
    await this.#close(running).catch((error: unknown) => {
      log(`kills its server: it does not become read-only (${messageOf(error)})`, 'error');
      server.process.kill();
    });
  }

  async #handOver(lease: Lease, running: Running): Promise<boolean> {
    const { wanted, epoch, blocked } = lease;
    const { self, others, ask, keeper, log } = this.#parts;
    // The request is fulfilled. If it stayed, it would move the writer back here after the next failover.
    if (wanted === self.id) await keeper.change({ wanted: null }, { epoch });
    if (wanted === null) this.#gate.reset();
    if (wanted === null || wanted === self.id || blocked !== null) return false;
    const states = await Promise.all(others.filter(({ id }) => id === wanted).map(ask));
    if (!states.some((state) => state?.galera?.isSynced)) {
      if (await keeper.change({ wanted: null }, { epoch }))
        log(`can't switch over to ${wanted}: it is not synced`, 'warn');
      return false;
    }
    if (!(await this.#closeForSwitchover(lease, running))) return false;
    if (await keeper.insist(claimOf(wanted, epoch + 1), { epoch })) log(`switches over to ${wanted}`);
    return true;
  }

  async #closeForSwitchover(lease: Lease, running: Running): Promise<boolean> {
    const { session } = running;
    const mayClose = !(await this.#isAnotherJoining()) && (await this.#gate.isClear(session, lease));
    if (!mayClose || !(await this.#gate.close(session, lease))) return false;
    await this.#close(running);
    return true;
  }

  /** A server that is made read-only while another one joins can hang forever. */
  async #isAnotherJoining(): Promise<boolean> {
    const { others, ask } = this.#parts;
    return (await Promise.all(others.map(ask))).some(
      (state) => state?.galera?.runs === true && !state.galera.isPart,
    );
  }

  /** Records the position and the standby in the lease. */
  async #note(lease: Lease, { session }: Running, status: GroupStatus): Promise<void> {
    const { keeper, others, ask, clock } = this.#parts;
    this.#followWrites(status);
    const activity = clock() - this.#lastWrite.at > TIMING.idle ? 'idle' : 'busy';
    // The lease must not go on saying idle while writes are taken.
    const isOutdated = activity === 'busy' && lease.activity !== 'busy';
    if (!isOutdated && clock() - this.#notedAt < TIMING.note) return;
    this.#notedAt = clock();
    const states = await Promise.all(others.map(ask));
    const synced = others.flatMap(({ id }, index) => {
      const { life = '', galera } = states[index] ?? {};
      return galera?.isSynced === true ? [{ id, life }] : [];
    });
    const standby = synced.find(({ id }) => id === lease.standby?.id) ?? synced[0] ?? null;
    const position = await keptPosition(session, status);
    const cleared = lease.blocked === null ? {} : { blocked: null, wanted: null };
    const next = {
      standby,
      position,
      activity,
      ...cleared,
      ...timeoutsChange(keeper, lease, clock() - this.#openedAt),
    } as const;
    if (!isDeepStrictEqual({ ...lease, ...next }, lease)) await keeper.change(next, lease);
  }
}

/**
 * Flushes the engine's log and returns a position that survives a crash, because a later bootstrap refuses data that is
 * behind it.
 */
async function keptPosition(session: Running['session'], { kept }: GroupStatus): Promise<string | null> {
  await session.run('FLUSH NO_WRITE_TO_BINLOG ENGINE LOGS');
  return kept === undefined ? null : positionText(kept);
}
