/** Keeps the primary's position, the standby's lag and the timeouts up to date in the lease. */
import { sleep, untilTick } from '@holdfast/base';
import type { ReplicationDependencies } from './dependencies.ts';
import { sequenceOf } from './gtid.ts';
import { timeoutsChange } from '../cluster/lease-keeper.ts';
import { isStandby, type DatabaseLease, type LeaseChange } from '../cluster/lease.ts';
import type { RunningServer } from '../cluster/member.ts';
import type { ReconcilePace } from '../cluster/reconcile-pace.ts';
import { appliedPosition } from './replication-sql.ts';

/** All values are in ms. */
const TIMING = {
  poll: 250,
  restPoll: 1_000,
  /** A lag grows by at most a second per second, so a standby without one is polled this rarely at rest. */
  rest: 4_500,
  /** The interval between polls of the standby, and between position updates while the primary has the only copy. */
  progress: 1_000,
  /**
   * The interval between position updates otherwise. It can be long, because the exact proof after a restart comes from
   * the standby.
   */
  position: 5_000,
} as const;

/** A lag below this many seconds is normal and not worth a write to the store. */
const LEAST_LAG = 3;

export class PrimaryReport {
  readonly #deps: ReplicationDependencies;
  readonly #pace: ReconcilePace;
  #since = 0;
  #polledAt = 0;
  #recordedAt = 0;

  constructor(deps: ReplicationDependencies, pace: ReconcilePace) {
    this.#deps = deps;
    this.#pace = pace;
  }

  /** @param serving returns the server while this member is the primary */
  async run(serving: () => RunningServer | undefined, signal: AbortSignal): Promise<void> {
    const { keeper, clock } = this.#deps;
    while (!signal.aborted) {
      await sleep(untilTick(this.#pace.isResting ? TIMING.restPoll : TIMING.poll, clock()), signal);
      const running = serving();
      const { lease } = keeper;
      if (running === undefined || lease?.state !== 'active') {
        await keeper.untilHeld(signal);
        this.#since = clock();
        continue;
      }
      const cleared = lease.blocked === null ? {} : { blocked: null, wanted: null };
      await this.#publish({ ...cleared, ...timeoutsChange(keeper, lease, clock() - this.#since) }, lease);
      // The member's reconcile loop deals with a server that does not respond.
      const progress = await this.#progress(lease, running).catch(() => ({}));
      if (serving() !== undefined) await this.#publish(progress, lease);
    }
  }

  async #publish(change: LeaseChange, lease: DatabaseLease): Promise<void> {
    if (Object.keys(change).length > 0) await this.#deps.keeper.change(change, lease);
  }

  /** Reports the standby's position, since the primary's own may include unacknowledged writes. */
  async #progress(lease: DatabaseLease, { session }: RunningServer): Promise<LeaseChange> {
    const { clock } = this.#deps;
    const interval = this.#pace.isResting && lease.lag === 0 ? TIMING.rest : TIMING.progress;
    if (clock() - this.#polledAt < interval) return {};
    this.#polledAt = clock();
    return lease.alone ? advanced(lease, await appliedPosition(session)) : this.#standbyProgress(lease);
  }

  async #standbyProgress(lease: DatabaseLease): Promise<LeaseChange> {
    const { others, fetchRunning, clock } = this.#deps;
    const standby = others.find(({ id }) => id === lease.standby?.id);
    const state = standby && (await fetchRunning(standby));
    if (state?.life === undefined || !isStandby(lease, state.life)) return {};
    const { gtid = '', behind = lease.lag } = state;
    const lag = behind < LEAST_LAG ? 0 : behind;
    if (lag === lease.lag && clock() - this.#recordedAt < TIMING.position) return {};
    this.#recordedAt = clock();
    return { lag, ...advanced(lease, gtid) };
  }
}

function advanced({ position }: DatabaseLease, gtid: string): LeaseChange {
  return sequenceOf(gtid) > sequenceOf(position) ? { position: gtid } : {};
}
