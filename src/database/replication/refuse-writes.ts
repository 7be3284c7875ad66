/**
 * Makes a primary read-only for a switchover. MariaDB waits for every running write statement then and holds all new ones up meanwhile,
 * so a long write is waited for beforehand, while other writes go on.
 */
import { errorNumber } from '../server-error.ts';
import type { Lease } from './lease.ts';
import type { LeaseKeeper } from './lease-keeper.ts';
import type { ServerSession } from './server-session.ts';

/** How long a switchover waits for long writes before it gives up; ms. */
export const LONG_WRITE_PATIENCE = 45_000;
/** After writes were held up in vain, they run freely for this long; ms. */
const PAUSE = 4_000;
const LOCK_WAIT_TIMEOUT = 1205;

/** Statements are not quoted in messages, since they may hold users' data. */
const LONG_WRITE = `SELECT ID AS id, USER AS user FROM information_schema.PROCESSLIST
  WHERE TIME >= 1 AND USER <> 'system user' AND STATE NOT LIKE 'Waiting for semi-sync%'
    AND INFO RLIKE '^[[:space:]]*(INSERT|UPDATE|DELETE|REPLACE|LOAD|ALTER|CREATE|DROP|OPTIMIZE)' ORDER BY TIME DESC LIMIT 1`;

/** Describes the write statement that has been running longest, if it has for a second or more. */
export async function longWrite(session: ServerSession): Promise<string | undefined> {
  const [row] = await session.rows(LONG_WRITE);
  return row && `a long write is running (connection ${row['id']} of ${row['user']})`;
}

export class SwitchoverGate {
  readonly #keeper: LeaseKeeper;
  readonly #clock: () => number;
  #since: number | undefined;
  #nextTry = 0;

  constructor(keeper: LeaseKeeper, clock: () => number) {
    this.#keeper = keeper;
    this.#clock = clock;
  }

  /** No switchover is requested. */
  reset(): void {
    this.#since = undefined;
  }

  /** Whether no long write is in the way. Otherwise the lease says so, and the request is withdrawn after a while. */
  async isClear(session: ServerSession, lease: Lease): Promise<boolean> {
    const obstacle = await longWrite(session);
    if (obstacle !== undefined) await this.#wait(obstacle, lease);
    return obstacle === undefined && this.#clock() >= this.#nextTry;
  }

  /** @returns whether the server refuses writes now */
  async close(session: ServerSession, lease: Lease): Promise<boolean> {
    const seconds = Math.ceil(this.#keeper.stretch(1_000) / 1_000);
    try {
      await session.run(`SET STATEMENT lock_wait_timeout = ${seconds} FOR SET GLOBAL read_only = 1`);
      return true;
    } catch (error) {
      if (errorNumber(error) !== LOCK_WAIT_TIMEOUT) throw error;
      this.#nextTry = this.#clock() + this.#keeper.stretch(PAUSE);
      await this.#wait('a write or a table lock does not finish', lease);
      return false;
    }
  }

  async #wait(obstacle: string, lease: Lease): Promise<void> {
    this.#since ??= this.#clock();
    const givesUp = this.#clock() - this.#since > LONG_WRITE_PATIENCE;
    if (givesUp || obstacle !== lease.obstacle)
      await this.#keeper.change({ obstacle, ...(givesUp ? { wanted: null } : {}) }, lease);
  }
}
