/**
 * Makes a primary read-only for a switchover. Setting `read_only` waits for every running write and blocks all new ones
 * meanwhile. So the switchover first waits for long writes to finish, while other writes continue. It also waits until its target
 * is known to have the primary's values, until the command of `migrations.run` has ended, and until the SQL proxies have let open
 * transactions finish.
 */
import { errorNumber, type ServerRow, type ServerSession } from '@holdfast/mariadb';
import type { ClientDrain } from '@holdfast/sql-proxy/agent';
import type { DatabaseLease } from './lease.ts';
import type { LeaseKeeper } from './lease-keeper.ts';

/** How long a switchover waits for long writes or a migration command before it gives up, in ms. */
export const LONG_WRITE_PATIENCE = 45_000;
/** After a failed attempt has blocked writes, the next one waits for this many ms. */
const PAUSE = 4_000;
const LOCK_WAIT_TIMEOUT = 1205;

const MIGRATING = 'the command of migrations.run is running (holdfast status shows its progress)';

/** The statement's text is not selected, since it may contain user data. */
const LONG_WRITE = `SELECT ID AS id, USER AS user FROM information_schema.PROCESSLIST
  WHERE TIME >= 1 AND USER <> 'system user' AND STATE NOT LIKE 'Waiting for semi-sync%'
    AND INFO RLIKE '^[[:space:]]*(INSERT|UPDATE|DELETE|REPLACE|LOAD|ALTER|CREATE|DROP|OPTIMIZE)' ORDER BY TIME DESC LIMIT 1`;

/** Every write, and `LOCK TABLES` for writing, holds this lock, which `read_only` waits for. */
const WRITE_LOCK = `SELECT ID AS id, USER AS user FROM information_schema.METADATA_LOCK_INFO
  JOIN information_schema.PROCESSLIST ON ID = THREAD_ID WHERE LOCK_TYPE = 'Backup lock' AND TIME_MS >= 500 ORDER BY TIME_MS DESC LIMIT 1`;

/** Describes the longest-running write, if it has run for at least a second. */
export async function longWrite(session: ServerSession): Promise<string | undefined> {
  const [row] = await session.rows(LONG_WRITE);
  return row && `a long write is running (${named(row)})`;
}

function named({ id, user }: ServerRow): string {
  return `connection ${id} of ${user}`;
}

/** Whether a server has the primary's values. While it is `pending`, the primary is finding that out or repairing the server. */
export type Agreement =
  | { readonly kind: 'agrees' | 'absent' }
  | { readonly kind: 'pending'; readonly obstacle?: string }
  | { readonly kind: 'differs'; readonly obstacle: string };

export interface GateDependencies {
  readonly keeper: LeaseKeeper;
  readonly clients: ClientDrain;
  /** Returns whether another member has this primary's values. */
  readonly agreement: (server: string) => Promise<Agreement>;
  /** Returns whether the agent has been told to stop. */
  readonly isStopping: () => boolean;
  /** A monotonic clock, in ms. */
  readonly clock: () => number;
}

export class SwitchoverGate {
  readonly #deps: GateDependencies;
  #since: number | undefined;
  #nextTry = 0;

  constructor(deps: GateDependencies) {
    this.#deps = deps;
  }

  /** Called when no switchover is requested. */
  reset(): void {
    this.#since = undefined;
    this.#deps.clients.resumePrimary();
  }

  /**
   * Returns whether the switchover has to wait for a comparison or a repair of its target, and records that in the lease. Those end
   * by themselves, so only a difference that nobody repairs makes it give up.
   */
  async isHeld(target: string, lease: DatabaseLease): Promise<boolean> {
    const agreement = await this.#deps.agreement(target);
    if (agreement.kind === 'differs') await this.#wait(agreement.obstacle, lease);
    if (agreement.kind !== 'pending') return agreement.kind === 'differs';
    const { obstacle = lease.obstacle } = agreement;
    if (agreement.obstacle !== undefined) this.reset();
    if (obstacle !== lease.obstacle) await this.#deps.keeper.change({ obstacle }, lease);
    return true;
  }

  /**
   * Like `close`, but only if the target has the values of every schema change, including one that `read_only` had to wait for.
   * It does not wait for the drain, so the caller tries again.
   * @returns whether the server now rejects writes
   */
  async closeFor(target: string, session: ServerSession, lease: DatabaseLease): Promise<boolean> {
    const agrees = async (): Promise<boolean> => (await this.#deps.agreement(target)).kind === 'agrees';
    const { clients } = this.#deps;
    if (!(await agrees()) || !clients.drainPrimary()) return false;
    let isClosed = false;
    try {
      if (!(await this.close(session, lease))) return false;
      isClosed = await agrees().catch(() => false);
      if (!isClosed) await session.run('SET GLOBAL read_only = 0');
      return isClosed;
    } finally {
      if (!isClosed) clients.resumePrimary();
    }
  }

  /**
   * Returns whether no migration command or long write is in the way. Otherwise it records the blocker in the lease, and eventually
   * withdraws the request.
   */
  async isClear(session: ServerSession, lease: DatabaseLease): Promise<boolean> {
    // A server that is about to stop would close the command's connection anyway, and a switchover may save it.
    const awaitsMigration = lease.migrating && !this.#deps.isStopping();
    const obstacle = awaitsMigration ? MIGRATING : await longWrite(session);
    if (obstacle !== undefined) await this.#wait(obstacle, lease);
    return obstacle === undefined && this.#deps.clock() >= this.#nextTry;
  }

  /**
   * Tries to set `read_only`.
   * @returns whether the server now rejects writes
   */
  async close(session: ServerSession, lease: DatabaseLease): Promise<boolean> {
    const seconds = Math.ceil(this.#deps.keeper.stretch(1_000) / 1_000);
    try {
      await session.run(`SET STATEMENT lock_wait_timeout = ${seconds} FOR SET GLOBAL read_only = 1`);
      return true;
    } catch (error) {
      if (errorNumber(error) !== LOCK_WAIT_TIMEOUT) throw error;
      this.#nextTry = this.#deps.clock() + this.#deps.keeper.stretch(PAUSE);
      const [holder] = await session.rows(WRITE_LOCK).catch(() => []);
      await this.#wait(
        `a write or a table lock does not finish${holder === undefined ? '' : ` (${named(holder)})`}`,
        lease,
      );
      return false;
    }
  }

  async #wait(obstacle: string, lease: DatabaseLease): Promise<void> {
    this.#since ??= this.#deps.clock();
    const givesUp = this.#deps.clock() - this.#since > LONG_WRITE_PATIENCE;
    if (givesUp || obstacle !== lease.obstacle)
      await this.#deps.keeper.change({ obstacle, ...(givesUp ? { wanted: null } : {}) }, lease);
  }
}
