/**
 * Rows that a primary writes again and again. An acknowledged one shows that the standby has everything before it, and is as
 * good as a renewal of the lease: so a store that can't be reached is no fault by itself.
 */
import { sleep } from '../../base/sleep.ts';
import { HEARTBEAT_TABLE } from '../accounts.ts';
import type { MemberParts } from './member-parts.ts';
import type { ServerSession } from './server-session.ts';

const INTERVAL = 200;
/** How long a row may wait for its acknowledgement before it is given up, with its connection; ms. */
const TIMEOUT = 1_000;
/** Rows that are kept, and how often the others go. */
const KEPT = 100;
const SWEEP_EVERY = 500;

/** Each row is another one: an update of one row would wait for the lock of the last that nobody has acknowledged. */
const BEAT = `INSERT INTO ${HEARTBEAT_TABLE} () VALUES ()`;
const SWEEP = `DELETE FROM ${HEARTBEAT_TABLE} WHERE id < (SELECT MAX(id) - ${KEPT} FROM ${HEARTBEAT_TABLE})`;

/** Writes them while `isOpen` and this member holds the lease; without a standby they would only wait. */
export async function beat(parts: MemberParts, isOpen: () => boolean, signal: AbortSignal): Promise<void> {
  const { keeper } = parts;
  const heart = new Heart(parts);
  while (!signal.aborted) {
    await sleep(Math.min(keeper.relax(INTERVAL), keeper.term / 6), signal);
    const epoch = keeper.held;
    if (epoch === undefined || !isOpen() || !keeper.hasStandby) heart.rest();
    else await heart.beat(epoch);
  }
  heart.rest();
}

class Heart {
  readonly #parts: MemberParts;
  #session: ServerSession | undefined;
  #beats = 0;

  constructor(parts: MemberParts) {
    this.#parts = parts;
  }

  async beat(epoch: number): Promise<void> {
    const { server, heartbeat, keeper, clock } = this.#parts;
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

/** One row beside those: it frees writes that wait since before the replica acknowledged anything. */
export async function nudge({ server, heartbeat, keeper }: MemberParts): Promise<void> {
  const session = await server.connect(heartbeat, keeper.stretch(TIMEOUT / 2)).catch(() => undefined);
  await session?.run(BEAT).catch(() => undefined);
  session?.close();
}
