/**
 * Ends the connections that keep a replica from applying, such as a reader that has left its transaction open before a migration. Any
 * replica may have to take over or become the standby, and it has to apply its backlog first.
 */
import { messageOf, sleep, type Log } from '@holdfast/base';
import type { ServerSession } from '@holdfast/mariadb';
import { killConnections } from '../cluster/connections.ts';
import { lockHolders, type LockHolder } from './lock-holders.ts';

/** All values are in ms. */
const TIMING = {
  /** InnoDB refreshes its list of locks only if nobody has read it for 100 ms. */
  poll: 150,
  /** How long a connection may block while nothing waits for this replica, and when it is reported. */
  patience: 30_000,
  report: 2_000,
  /** A call of `check` holds for this long. The caller may be stuck behind the same lock, and unable to repeat it. */
  check: 3_000,
  /** How long status goes on naming a connection that was ended. */
  remember: 60_000,
} as const;

const NO_PLUGIN =
  "replication waits for a lock, and its holder is unknown: install MariaDB's plugin metadata_lock_info";

const REPEATS_ALTER =
  'it is repeating a change of a large table, and applies later writes only afterwards. They are safe, but a failover to it would wait until then';
/** The states of a replication thread that copies a table, or rebuilds it in place. */
const IS_ALTERING = `EXISTS (SELECT 1 FROM information_schema.PROCESSLIST
  WHERE USER = 'system user' AND STATE IN ('copy to tmp table', 'altering table', 'Enabling keys'))`;

export interface Blocker extends LockHolder {
  /** When it was first seen to block. */
  readonly since: number;
}

/** Returns the blockers to end. A short statement that happens to be in the way is gone by the next poll. Pure. */
export function dueBlockers(blockers: readonly Blocker[], now: number, isUrgent: boolean): Blocker[] {
  return blockers.filter(({ since }) => (isUrgent ? now > since : now - since >= TIMING.patience));
}

export interface ApplyBlockersDependencies {
  /** Connects as the administrator. */
  readonly connect: () => Promise<ServerSession>;
  readonly clock: () => number;
  readonly log: Log;
}

export class ApplyBlockers {
  readonly #deps: ApplyBlockersDependencies;
  #checksUntil = 0;
  #urgentUntil = 0;
  #isWatching = false;
  #blockers: readonly Blocker[] = [];
  #ended: readonly (Blocker & { readonly at: number })[] = [];
  #isUnknown = false;
  /** When the replica was first seen to repeat the change of a table. */
  #altersSince: number | undefined;
  #lastFailure: string | undefined;

  constructor(deps: ApplyBlockersDependencies) {
    this.#deps = deps;
  }

  get warnings(): string[] {
    const now = this.#deps.clock();
    return [
      ...(this.#isUnknown ? [NO_PLUGIN] : []),
      ...(now - (this.#altersSince ?? now) >= TIMING.report ? [REPEATS_ALTER] : []),
      ...this.#blockers
        .filter(({ since }) => now - since >= TIMING.report)
        .map(
          (one) =>
            `${nameOf(one)} blocks replication with ${one.lock}. It is ended after ${TIMING.patience / 1_000} s, or for a failover`,
        ),
      ...this.#ended.filter(({ at }) => now - at < TIMING.remember).map(endedText),
    ];
  }

  /**
   * Called when the replica may be stuck. It watches in the background for as long as something blocks.
   * @param isUrgent a failover, a switchover or a change of the standby waits for this replica
   */
  check({ isUrgent }: { readonly isUrgent: boolean }): void {
    this.#checksUntil = this.#deps.clock() + TIMING.check;
    if (isUrgent) this.#urgentUntil = this.#checksUntil;
    if (this.#isWatching) return;
    this.#isWatching = true;
    void this.#watch()
      .catch((error: unknown) => this.#failed(messageOf(error)))
      .then(() => {
        this.#isWatching = false;
        this.#blockers = [];
        this.#isUnknown = false;
        this.#altersSince = undefined;
      });
  }

  async #watch(): Promise<void> {
    const { connect, clock } = this.#deps;
    // Most waits are over by then, and a failover has better uses for its first moment.
    await sleep(TIMING.poll, undefined, { ref: false });
    const session = await connect();
    try {
      while (clock() < this.#checksUntil || this.#blockers.length > 0 || this.#altersSince !== undefined) {
        await this.#poll(session);
        const isAltering = (await session.text(IS_ALTERING)) === '1';
        this.#altersSince = isAltering ? (this.#altersSince ?? clock()) : undefined;
        await sleep(TIMING.poll, undefined, { ref: false });
      }
    } finally {
      session.end();
    }
  }

  async #poll(session: ServerSession): Promise<void> {
    const { clock, log } = this.#deps;
    const holders = await lockHolders(session);
    const now = clock();
    this.#isUnknown = holders === 'unknown';
    this.#blockers = (holders === 'unknown' ? [] : holders).map((holder) => ({
      ...holder,
      since: this.#blockers.find(({ id }) => id === holder.id)?.since ?? now,
    }));
    const due = dueBlockers(this.#blockers, now, now < this.#urgentUntil);
    if (due.length === 0) return;
    await killConnections(
      session,
      due.map(({ id }) => id),
    );
    for (const one of due) log(endedText(one), 'warn');
    this.#ended = due.map((one) => ({ ...one, at: now }));
    this.#blockers = this.#blockers.filter((one) => !due.includes(one));
    // The next transaction of the backlog may have other blockers.
    this.check({ isUrgent: now < this.#urgentUntil });
  }

  #failed(failure: string): void {
    if (failure !== this.#lastFailure)
      this.#deps.log(`can't check what blocks replication: ${failure}`, 'warn');
    this.#lastFailure = failure;
  }
}

function nameOf({ id, user }: LockHolder): string {
  return `connection ${id} of ${user}`;
}

function endedText(holder: LockHolder): string {
  return `${nameOf(holder)} was ended: it blocked replication with ${holder.lock}`;
}
