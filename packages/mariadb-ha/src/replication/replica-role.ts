/** The replica's role: it replicates from the upstream that the lease assigns, and detects when it cannot. */
import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '@holdfast/base';
import { quoted } from '@holdfast/base/text';
import type { DataReport } from '../recovery/data-report.ts';
import { ApplyLag } from './apply-lag.ts';
import { FORKED, hasForked } from './branches.ts';
import type { ReplicationDependencies } from './dependencies.ts';
import { sequenceOf } from './gtid.ts';
import { isStandby, upstreamOf, type DatabaseLease } from '../cluster/lease.ts';
import {
  addressKey,
  type MemberAddress,
  type MemberState,
  type RunningServer,
  type Upstream,
} from '../cluster/member.ts';
import { ReplicaFlushing } from './replica-flushing.ts';
import {
  allowOnly,
  appliedPosition,
  binlogSequence,
  changeUpstream,
  hasUpstreamAccepted,
  probeUpstream,
  replicaStatus,
  startApplying,
  startReplicating,
  type ReplicaStatus,
  type UpstreamProbe,
} from './replication-sql.ts';
import { tolerateMemoryTable } from '../tables/memory-tables.ts';

/** The TLS error for an upstream with a missing or different certificate. */
const NOT_TRUSTED = 2026;
/** Transient connection errors: connection refused, too many connections, a locked account, or a broken connection. */
const TRANSIENT_ERRORS = new Set([0, 1040, 1045, 1158, 1159, 1160, 1161, 2003, 2013, 4151, NOT_TRUSTED]);
/** The delay before reconnecting, in ms. MariaDB's own retry would take a second. */
const RECONNECT_DELAY = 100;
/** The timeout of one MASTER_GTID_WAIT call, in seconds. The call is repeated. */
const APPLY_STEP = 1;
/** How many times a failing transaction is retried, and the delay between attempts in ms. */
const TRIES = 3;
const RETRY_DELAY = 500;
/** The retry count is reset after this many ms without an error. */
const RETRY_RESET = 10_000;
/** The replica status is read only once in this many reconciliations, or at rest after this many ms. */
const STATUS_EVERY = 4;
const STATUS_MAX_AGE = 900;
/** The interval between polls of the standby's lag, in ms. The other replicas add it to their own. */
const LAG_INTERVAL = 1_000;
/** A lag grows by at most a second per second, so a standby without one is polled this rarely, in ms. */
const NO_LAG_INTERVAL = 3_000;
export const STOPPED = 'its SQL thread has stopped';

type ReplicaState = Pick<
  MemberState,
  'follows' | 'receives' | 'applies' | 'received' | 'behind' | 'logBegins'
> & {
  readonly data: Pick<DataReport, 'position' | 'hasAll' | 'lacksRelayLog'>;
};

/** Whether the upstream is known to be able to continue from this server's position. */
type PositionCheck =
  | { readonly kind: 'unverified' | 'verified' }
  | { readonly kind: 'probing'; readonly probe: UpstreamProbe };

export class ReplicaRole {
  readonly #deps: ReplicationDependencies;
  readonly flushing: ReplicaFlushing;
  #follows: string | undefined;
  /** The settings of the last CHANGE MASTER. */
  #upstream: Upstream | undefined;
  #position: PositionCheck = { kind: 'unverified' };
  #connectedAt = 0;
  #reconciliations = 0;
  #statusAt = Infinity;
  /** The number of retries of the current apply error. */
  #tries = 0;
  #triedAt = 0;
  /** The error with which the upstream refused this replica, until a second attempt confirms it. */
  #refusal: string | undefined;
  #lag = new ApplyLag();
  #measuredAt = -Infinity;
  /** The sequence number of the last applied transaction at that time. */
  #applied = 0;
  #upstreamLag = { seconds: 0, at: -Infinity };
  /** The relay log of the server's last run could not be applied. */
  #lacksRelayLog = false;
  #hasCaughtUp = false;
  #isApplying = false;
  /**
   * The server was the primary and has switched over, so it has every acknowledged write until another member accepts
   * writes.
   */
  hasAll = false;
  isReceiving = false;
  /** Why it cannot continue to replicate with its current data. */
  divergence: string | undefined;
  problem: string | undefined;

  constructor(deps: ReplicationDependencies) {
    this.#deps = deps;
    this.flushing = new ReplicaFlushing(deps);
  }

  /** It replicates from a verified position, and the last status showed nothing to repair. */
  get isSteady(): boolean {
    const isIntact = this.#isVerified && !this.#lacksRelayLog && this.divergence === undefined;
    return isIntact && this.#follows !== undefined && this.isReceiving && this.#isApplying;
  }

  get #isVerified(): boolean {
    return this.#position.kind === 'verified';
  }

  /**
   * Resets the state.
   * @param hasAll the server has just switched over; otherwise nothing is known about it yet
   */
  begin({ hasAll = false } = {}): void {
    this.hasAll = hasAll;
    this.#position = { kind: hasAll ? 'verified' : 'unverified' };
    this.#follows = undefined;
    this.#refusal = undefined;
    this.#tries = 0;
    this.#lag = new ApplyLag();
    this.#lacksRelayLog = false;
    this.#hasCaughtUp = false;
    this.isReceiving = false;
    this.divergence = undefined;
    this.problem = undefined;
  }

  /** Applies the relay log of a server that has just started. It may hold acknowledged writes, and replication would delete it. */
  async recover({ session }: RunningServer): Promise<void> {
    const { server, log } = this.#deps;
    this.begin();
    this.#lacksRelayLog = await this.flushing.recover(session);
    await server.replay(session).catch((error: unknown) => {
      this.#lacksRelayLog = true;
      log(`may lack transactions that it had received: ${messageOf(error)}`, 'warn');
    });
  }

  /** @param applied the GTID of its last transaction; undefined when the server does not respond */
  async state(session: RunningServer['session'], applied: string | undefined): Promise<ReplicaState> {
    const status = await replicaStatus(session).catch(() => null);
    if (applied === undefined || status === null) return { data: {} };
    const data = { position: applied, hasAll: this.hasAll, lacksRelayLog: this.#lacksRelayLog };
    if (status === undefined) return { data };
    const { follows, receives, applies, received } = status;
    const lag = this.#lag.note(
      { received: sequenceOf(received), applied: sequenceOf(applied) },
      this.#deps.clock(),
    );
    const behind =
      status.behind === undefined ? undefined : Math.max(status.behind, lag) + this.#upstreamLag.seconds;
    const pending = applies ? { position: received } : { lacksRelayLog: true };
    // Transactions received during the probe were not acknowledged.
    const isPending = this.#position.kind !== 'probing' && sequenceOf(received) > sequenceOf(applied);
    const about = { follows, receives, applies, received, behind, logBegins: this.flushing.logBegins };
    return { ...about, data: { ...data, ...(isPending ? pending : {}) } };
  }

  /** Reconciles the replica. Call it only while the lease has an active primary. */
  async reconcile(lease: DatabaseLease, running: RunningServer, stored: DataReport): Promise<void> {
    this.hasAll = false;
    const isAtRest = !this.#isVerified && this.#follows === undefined;
    if (isAtRest && (await hasForked(running.session, lease.branches))) {
      this.divergence = FORKED;
      return;
    }
    await this.#follow(lease, running);
    await this.#noteFollowing(lease, running, stored);
  }

  async #noteFollowing(lease: DatabaseLease, { session }: RunningServer, stored: DataReport): Promise<void> {
    const isRestored = this.#lacksRelayLog && this.#hasCaughtUp;
    if (this.#isVerified && (isRestored || (stored.epoch ?? -1) < lease.epoch))
      await this.#deps.server.noteHistory(lease.history, lease.epoch);
    if (isRestored) this.#lacksRelayLog = false;
    if (this.#isVerified && this.#isApplying) await this.flushing.relax(session);
  }

  /** Stops the I/O thread until the next `reconcile`. */
  async stopReceiving({ session }: RunningServer): Promise<void> {
    this.#follows = undefined;
    this.isReceiving = false;
    await session.run('STOP SLAVE IO_THREAD');
  }

  /**
   * Stops receiving, applies the relay log and flushes.
   * @returns the resulting position, which survives a power cut, or undefined if the relay log cannot be applied
   */
  async drain(running: RunningServer): Promise<string | undefined> {
    const { session } = running;
    await this.stopReceiving(running);
    // Transactions received during the probe were not acknowledged.
    const received =
      this.#position.kind !== 'probing' ? ((await replicaStatus(session))?.received ?? '') : '';
    if (!(await this.#apply(received, session))) return undefined;
    await this.flushing.harden(session);
    return appliedPosition(session);
  }

  /**
   * Waits until `received` is applied.
   * @returns false if the SQL thread has stopped
   */
  async #apply(received: string, session: RunningServer['session']): Promise<boolean> {
    if (received === '') return true;
    for (;;) {
      this.#deps.blockers.check({ isUrgent: true });
      if (await hasApplied(received, session)) return true;
      if ((await replicaStatus(session))?.applies !== true) return false;
      this.#deps.log(`applies its relay log up to ${received}`);
    }
  }

  async #follow(lease: DatabaseLease, running: RunningServer): Promise<void> {
    const { self, others, clock, log } = this.#deps;
    const upstream = others.find(({ id }) => id === upstreamOf(lease, self.id));
    if (upstream === undefined) return;
    const { session } = running;
    if (this.#follows !== addressKey(upstream)) {
      if (!(await this.#connect(await this.#deps.upstream(upstream), running))) return;
      this.#follows = addressKey(upstream);
      this.#connectedAt = clock();
      this.#refusal = undefined;
      this.divergence = undefined;
      log(`replicates from ${upstream.id}`);
    }
    if (this.#position.kind === 'probing' && (await hasUpstreamAccepted(session, this.#position.probe))) {
      // Its upstream has its last transaction, so other members may read from it from now on.
      await allowOnly(session, this.#deps.replicaAccounts(), this.#deps.replicaAccounts());
      await startReplicating(session);
      this.#position = { kind: 'verified' };
    }
    if (!this.#isStatusDue()) return;
    const status = await replicaStatus(session);
    if (status !== undefined) await this.#repair(status, lease, running);
    await this.#measureLag(upstream, lease, running, status);
    if (!isDeepStrictEqual(await this.#deps.upstream(upstream), this.#upstream)) this.#follows = undefined;
  }

  #isStatusDue(): boolean {
    const now = this.#deps.clock();
    this.#reconciliations += 1;
    if (this.#reconciliations < STATUS_EVERY && now - this.#statusAt < STATUS_MAX_AGE) return false;
    this.#reconciliations = 0;
    this.#statusAt = now;
    return true;
  }

  /** Lag is measured continuously, since it counts from when a transaction was first seen. */
  async #measureLag(
    upstream: MemberAddress,
    lease: DatabaseLease,
    { session }: RunningServer,
    status: ReplicaStatus | undefined,
  ): Promise<void> {
    const { fetchRunning, clock, keeper } = this.#deps;
    if (status === undefined || clock() - this.#measuredAt < keeper.relax(LAG_INTERVAL)) return;
    this.#measuredAt = clock();
    const applied = sequenceOf(await appliedPosition(session));
    this.#lag.note({ received: sequenceOf(status.received), applied }, clock());
    this.#noteProgress(applied, status, lease);
    // Once the replica has caught up, it again has everything that its lost relay log held.
    this.#hasCaughtUp = applied >= sequenceOf(lease.position) && this.#isVerified && status.behind === 0;
    if (this.#upstreamLag.seconds === 0 && clock() - this.#upstreamLag.at < NO_LAG_INTERVAL) return;
    const seconds = upstream.id === lease.primary ? 0 : ((await fetchRunning(upstream))?.behind ?? 0);
    this.#upstreamLag = { seconds, at: clock() };
  }

  /** The other replicas read from the standby, so a switchover to one of them waits for the standby too. */
  #noteProgress(applied: number, status: ReplicaStatus, { standby, wanted }: DatabaseLease): void {
    const { self, blockers } = this.#deps;
    const isStuck = status.applies && applied === this.#applied && applied < sequenceOf(status.received);
    const isAwaited = standby === null || wanted === self.id || (wanted !== null && standby.id === self.id);
    this.#applied = applied;
    if (isStuck) blockers.check({ isUrgent: isAwaited });
  }

  /**
   * Connects to the upstream. CHANGE MASTER deletes the relay log, which may hold acknowledged writes, so those are
   * applied first.
   * @returns false if they are not applied yet
   */
  async #connect(upstream: Upstream, { session }: RunningServer): Promise<boolean> {
    const { applies = false, follows } = (await replicaStatus(session)) ?? {};
    const isSame = applies && follows === addressKey(upstream);
    if (isSame && isDeepStrictEqual(upstream, this.#upstream)) {
      await session.run('START SLAVE IO_THREAD');
      return true;
    }
    // STOP SLAVE waits for an applier that waits for a lock.
    if (applies) this.#deps.blockers.check({ isUrgent: true });
    if (isSame && !(await stopIfApplied(session))) return false;
    await changeUpstream(session, upstream);
    if (this.#isVerified) await startReplicating(session);
    else this.#position = { kind: 'probing', probe: await probeUpstream(session) };
    this.#upstream = upstream;
    return true;
  }

  async #repair(status: ReplicaStatus, lease: DatabaseLease, running: RunningServer): Promise<void> {
    const { clock } = this.#deps;
    const { receives, applies, receiveError, applyError } = status;
    this.problem = problemOf(status);
    this.isReceiving = receives;
    this.#isApplying = applies;
    const isBusy = applies || this.#position.kind === 'probing';
    if (applyError.code !== 0) await this.#applyAgain(errorText(applyError), lease, running);
    else if (receives && !isBusy && (await this.resign(STOPPED, lease, running)))
      await startApplying(running.session);
    const isBroken = !receives && isBusy && receiveError.code !== 0;
    if (isBroken && clock() - this.#connectedAt >= this.#deps.keeper.relax(RECONNECT_DELAY))
      await this.#receiveAgain(receiveError, lease, running);
  }

  /**
   * Gives up the standby role, because a standby that cannot apply would acknowledge writes that it does not have.
   * @returns whether it is no longer the standby
   */
  async resign(why: string, lease: DatabaseLease, running: RunningServer): Promise<boolean> {
    if (!isStandby(lease, running.runId)) return true;
    if (!(await this.#deps.keeper.change({ standby: null }, lease))) return false;
    this.#deps.log(`can't be the standby: ${why}`, 'warn');
    return true;
  }

  /** Retries a transaction that failed to apply. If it keeps failing, the replica has diverged from the primary. */
  async #applyAgain(why: string, lease: DatabaseLease, running: RunningServer): Promise<void> {
    const { clock } = this.#deps;
    if (!(await this.resign(why, lease, running))) return;
    await tolerateMemoryTable(running.session, why);
    const since = clock() - this.#triedAt;
    if (since < RETRY_DELAY || this.divergence !== undefined) return;
    if (since > RETRY_RESET) this.#tries = 0;
    this.#triedAt = clock();
    this.#tries += 1;
    if (this.#tries > TRIES) this.divergence = why;
    else await startApplying(running.session);
  }

  async #receiveAgain(
    error: ReplicaStatus['receiveError'],
    lease: DatabaseLease,
    running: RunningServer,
  ): Promise<void> {
    const { code } = error;
    const mayPass = TRANSIENT_ERRORS.has(code) || (await this.#isAhead(lease, running));
    // The error may predate the upstream's current data, so it counts only if a retry repeats it.
    const refusal = `${code} in epoch ${lease.epoch}`;
    if (!mayPass && this.#refusal === refusal) this.divergence = errorText(error);
    else {
      this.#refusal = mayPass ? undefined : refusal;
      await running.session.run('STOP SLAVE IO_THREAD', 'START SLAVE IO_THREAD');
      this.#connectedAt = this.#deps.clock();
    }
  }

  /**
   * Returns whether this replica is ahead of its upstream. A slow standby may still lack writes that this replica got
   * from the primary, and is then waited for.
   */
  async #isAhead(lease: DatabaseLease, { session }: RunningServer): Promise<boolean> {
    const { self, others, fetchRunning } = this.#deps;
    const upstream = others.find(({ id }) => id === upstreamOf(lease, self.id));
    if (upstream === undefined || upstream.id === lease.primary) return false;
    const state = await fetchRunning(upstream);
    return state === undefined || sequenceOf(state.gtid) < (await binlogSequence(session));
  }
}

/** Stops receiving if the relay log can be applied in a moment, and returns whether it has. */
async function stopIfApplied(session: RunningServer['session']): Promise<boolean> {
  await session.run('STOP SLAVE IO_THREAD');
  const received = (await replicaStatus(session))?.received ?? '';
  if (received === '' || (await hasApplied(received, session))) return true;
  await session.run('START SLAVE IO_THREAD');
  return false;
}

async function hasApplied(received: string, session: RunningServer['session']): Promise<boolean> {
  return (await session.text(`MASTER_GTID_WAIT('${received}', ${APPLY_STEP})`)) === '0';
}

/**
 * The agent hides everything after the error number from unauthenticated clients, so the server's text must come after
 * it.
 */
function errorText({ code, text }: ReplicaStatus['applyError']): string {
  return `error ${code}: ${quoted(text)}`;
}

/** Describes an error that will not go away by itself. */
function problemOf({ applyError, receives, receiveError }: ReplicaStatus): string | undefined {
  if (applyError.code !== 0) return errorText(applyError);
  if (receives || receiveError.code !== NOT_TRUSTED) return undefined;
  return 'it cannot replicate: its upstream has a different certificate. Give all servers the same one, and restart them';
}
