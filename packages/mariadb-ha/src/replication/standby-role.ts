/**
 * The standby's role, in addition to replicating: it watches the primary, and takes the lease when the primary has
 * stopped or timed out.
 */
import type { ReplicationDependencies } from './dependencies.ts';
import { isFailoverHeld } from '../cluster/failover-hold.ts';
import { claimOf, failoverOf, isStandby, type DatabaseLease } from '../cluster/lease.ts';
import type { RunningServer } from '../cluster/member.ts';
import type { ReconcilePace } from '../cluster/reconcile-pace.ts';
import { sequenceOf } from './gtid.ts';
import { heartbeatInterval } from './heartbeat.ts';
import { replicaStatus, type ReplicaStatus } from './replication-sql.ts';
import { STOPPED, type ReplicaRole } from './replica-role.ts';

/** Stopping the I/O thread takes a second when the primary hangs, so it begins this many ms before the timeout. */
const HEAD_START = 1_100;

export class StandbyRole {
  readonly #deps: ReplicationDependencies;
  readonly #replica: ReplicaRole;
  readonly #pace: ReconcilePace;
  /** The position received at the last poll. Any progress is a sign of life from the primary. */
  #received = '';
  /**
   * The standby has stopped receiving from a primary that is about to time out, so that primary can acknowledge no more
   * writes.
   */
  #hasStopped = false;
  /** The last poll found a sign of life, and both replication threads running. */
  isSteady = false;

  constructor(deps: ReplicationDependencies, replica: ReplicaRole, pace: ReconcilePace) {
    this.#deps = deps;
    this.#replica = replica;
    this.#pace = pace;
  }

  /**
   * A claim that got no response may still have taken effect, and then the standby must not acknowledge anything for
   * the former primary.
   */
  get mayReceive(): boolean {
    return !this.#hasStopped && !this.#deps.keeper.mayHaveClaimed;
  }

  /** @returns whether this member is the standby and has to take over */
  async watch(lease: DatabaseLease, running: RunningServer, damage: string | undefined): Promise<boolean> {
    if (damage !== undefined) await this.#replica.resign(damage, lease, running);
    if (damage !== undefined || !isStandby(lease, running.runId)) {
      this.#hasStopped = false;
      return false;
    }
    await this.#listen(lease, running);
    // The primary's exit would have ended the rest.
    if (this.isSteady && this.#pace.isResting) return false;
    return (await this.#whyGone(lease)) !== undefined;
  }

  async #listen(lease: DatabaseLease, running: RunningServer): Promise<void> {
    const { clock, keeper } = this.#deps;
    const since = clock();
    this.#note(await replicaStatus(running.session), since);
    if (keeper.unresponsiveFor < Math.max(keeper.timeout - HEAD_START, keeper.timeout / 2))
      this.#hasStopped = false;
    else if (lease.state === 'active' && !this.#hasStopped) {
      this.#hasStopped = true;
      await this.#replica.stopReceiving(running);
      this.#received = (await replicaStatus(running.session))?.received ?? '';
    }
  }

  #note(status: ReplicaStatus | undefined, since: number): void {
    const { keeper } = this.#deps;
    const hasAdvanced = status !== undefined && status.received !== this.#received;
    if (hasAdvanced) {
      this.#received = status.received;
      this.#pace.noteWrites(sequenceOf(status.received));
      keeper.sawPrimaryAlive(since);
    }
    // The first rest ends at the agent's next tick, which may come before the next heartbeat.
    const isEarly = this.#pace.isResting && keeper.unresponsiveFor < 0.9 * heartbeatInterval(keeper, true);
    this.isSteady = (hasAdvanced || isEarly) && status?.receives === true && status.applies;
  }

  /** Returns why the primary is gone, or undefined while it may still be serving. */
  async #whyGone({ state, primary }: DatabaseLease): Promise<'stopped' | 'timeout' | undefined> {
    const { keeper, others, hasExited } = this.#deps;
    const before = others.find(({ id }) => id === primary);
    if (state === 'released' || (before !== undefined && (await hasExited(before)))) return 'stopped';
    return keeper.unresponsiveFor > keeper.timeout ? 'timeout' : undefined;
  }

  /**
   * Applies the relay log and then takes the lease. In this order, the lease still names the member with every write if
   * it is interrupted.
   * @returns whether this member now holds the lease
   */
  async claim(lease: DatabaseLease, running: RunningServer): Promise<boolean> {
    const { keeper, self, log } = this.#deps;
    const position = await this.#replica.drain(running);
    if (position === undefined) {
      // Both replication threads have stopped, and starting one would delete the relay log. The former primary still
      // has those writes.
      await this.#replica.resign(STOPPED, lease, running);
      return false;
    }
    if (await isFailoverHeld(this.#deps, lease, running.session)) return false;
    // The primary may have renewed its lease meanwhile.
    const why = await this.#whyGone(keeper.lease ?? lease);
    if (why === undefined) return false;
    const backoff = why === 'timeout' ? keeper.backoff() : {};
    const claim = {
      ...claimOf(self.id, lease.epoch + 1),
      ...failoverOf(lease, Date.now()),
      alone: false,
      position,
      ...backoff,
    };
    const isDone = await keeper.change(claim, lease);
    if (isDone) log(`takes over as the primary from ${lease.primary ?? 'no other member'} at ${position}`);
    return isDone;
  }
}
