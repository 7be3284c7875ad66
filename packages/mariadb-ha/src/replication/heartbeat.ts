/**
 * The primary writes heartbeat rows continuously. An acknowledged row proves that the standby has everything before it,
 * and counts as a lease renewal. An unreachable lease store therefore causes no failover by itself.
 */
import { sleep, untilTick } from '@holdfast/base';
import type { ServerSession } from '@holdfast/mariadb';
import type { LeaseKeeper } from '../cluster/lease-keeper.ts';
import type { ReconcilePace } from '../cluster/reconcile-pace.ts';
import type { ReplicationDependencies } from './dependencies.ts';
import { BEAT, HEARTBEAT_TABLE } from './heartbeat-table.ts';

const INTERVAL = 200;
const REST_INTERVAL = 500;
/** A heartbeat that takes more ms than this is the first sign that the server or its standby hangs. */
const LATE = 40;
/** How long a heartbeat may wait for its acknowledgement before its connection is closed, in ms. */
const TIMEOUT = 1_000;
/** The number of rows to keep, and the number of heartbeats between cleanups. */
const KEPT = 100;
const SWEEP_EVERY = 500;

const SWEEP = `DELETE FROM ${HEARTBEAT_TABLE} WHERE id < (SELECT MAX(id) - ${KEPT} FROM ${HEARTBEAT_TABLE})`;

/** Returns the pause between two heartbeats, in ms. */
export function heartbeatInterval(keeper: LeaseKeeper, isResting: boolean): number {
  // The primary turns to the lease store when half of the term has passed without an acknowledgement.
  if (isResting) return Math.min(keeper.relax(REST_INTERVAL), 0.4 * keeper.term);
  return Math.min(keeper.relax(INTERVAL), keeper.term / 6);
}

/**
 * Writes heartbeats while `isOpen` and this member holds the lease. It pauses without a standby, since they would only
 * block.
 */
export async function runHeartbeat(
  deps: ReplicationDependencies,
  pace: ReconcilePace,
  isOpen: () => boolean,
  signal: AbortSignal,
): Promise<void> {
  const { keeper } = deps;
  const heart = new HeartbeatWriter(deps, pace);
  while (!signal.aborted) {
    const interval = heartbeatInterval(keeper, pace.isResting);
    await sleep(pace.isResting ? untilTick(interval, deps.clock()) : interval, signal);
    const epoch = keeper.held;
    if (epoch === undefined || !isOpen() || !keeper.hasStandby) heart.rest();
    else await heart.beat(epoch);
    if (epoch === undefined) await keeper.untilHeld(signal);
  }
  heart.rest();
}

class HeartbeatWriter {
  readonly #deps: ReplicationDependencies;
  readonly #pace: ReconcilePace;
  #session: ServerSession | undefined;
  #beats = 0;

  constructor(deps: ReplicationDependencies, pace: ReconcilePace) {
    this.#pace = pace;
    this.#deps = deps;
  }

  async beat(epoch: number): Promise<void> {
    const { server, heartbeat, keeper, clock } = this.#deps;
    const since = clock();
    const late = setTimeout(() => this.#pace.alert(), LATE);
    try {
      this.#session ??= await server.connect(heartbeat, keeper.stretch(TIMEOUT));
      await this.#session.run(BEAT);
      keeper.acknowledged(epoch, since);
      this.#beats += 1;
      if (this.#beats % SWEEP_EVERY === 0) await this.#session.run(SWEEP);
    } catch {
      this.rest();
      this.#pace.alert();
    } finally {
      clearTimeout(late);
    }
  }

  rest(): void {
    this.#session?.close();
    this.#session = undefined;
  }
}

/**
 * Writes one extra heartbeat. Its acknowledgement releases writes that have been waiting since before the replica began
 * to acknowledge.
 */
export async function nudge({ server, heartbeat, keeper }: ReplicationDependencies): Promise<void> {
  const session = await server.connect(heartbeat, keeper.stretch(TIMEOUT / 2)).catch(() => undefined);
  await session?.run(BEAT).catch(() => undefined);
  session?.close();
}
