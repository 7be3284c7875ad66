/**
 * The primary writes heartbeat rows continuously. An acknowledged row proves that the standby has everything before it,
 * and counts as a lease renewal. An unreachable lease store therefore causes no failover by itself.
 */
import { sleep } from '../../base/sleep.ts';
import { HEARTBEAT_TABLE } from '../accounts.ts';
import type { ReplicationDependencies } from './dependencies.ts';
import type { ServerSession } from '../server/server-session.ts';

const INTERVAL = 200;
/** How long a heartbeat may wait for its acknowledgement before its connection is closed, in ms. */
const TIMEOUT = 1_000;
/** The number of rows to keep, and the number of heartbeats between cleanups. */
const KEPT = 100;
const SWEEP_EVERY = 500;

/** Each heartbeat inserts a new row, because an update would wait for the row lock of an unacknowledged heartbeat. */
const BEAT = `INSERT INTO ${HEARTBEAT_TABLE} () VALUES ()`;
const SWEEP = `DELETE FROM ${HEARTBEAT_TABLE} WHERE id < (SELECT MAX(id) - ${KEPT} FROM ${HEARTBEAT_TABLE})`;

/**
 * Writes heartbeats while `isOpen` and this member holds the lease. It pauses without a standby, since they would only
 * block.
 */
export async function runHeartbeat(
  deps: ReplicationDependencies,
  isOpen: () => boolean,
  signal: AbortSignal,
): Promise<void> {
  const { keeper } = deps;
  const heart = new HeartbeatWriter(deps);
  while (!signal.aborted) {
    await sleep(Math.min(keeper.relax(INTERVAL), keeper.term / 6), signal);
    const epoch = keeper.held;
    if (epoch === undefined || !isOpen() || !keeper.hasStandby) heart.rest();
    else await heart.beat(epoch);
  }
  heart.rest();
}

class HeartbeatWriter {
  readonly #deps: ReplicationDependencies;
  #session: ServerSession | undefined;
  #beats = 0;

  constructor(deps: ReplicationDependencies) {
    this.#deps = deps;
  }

  async beat(epoch: number): Promise<void> {
    const { server, heartbeat, keeper, clock } = this.#deps;
    const since = clock();
    try {
      this.#session ??= await server.connect(heartbeat, keeper.stretch(TIMEOUT));
      await this.#session.run(BEAT);
      keeper.acknowledged(epoch, since);
      this.#beats += 1;
      if (this.#beats % SWEEP_EVERY === 0) await this.#session.run(SWEEP);
    } catch {
      this.rest();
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
