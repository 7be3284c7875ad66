/**
 * Follows the primary's order to clone it. The clone is fetched while the server keeps running, so the server is only away for a
 * restart, and a failed clone changes nothing.
 */
import { rm } from 'node:fs/promises';
import { messageOf, OperationError, type Log } from '@holdfast/base';
import type { DatabaseLease } from '../cluster/lease.ts';
import type { RepairOutcome } from './questions.ts';

export interface OwnRepairDependencies {
  readonly self: string;
  /** Returns the run id of this member's server, while it is running. */
  readonly runId: () => string | undefined;
  readonly untilExit: (signal: AbortSignal) => Promise<void>;
  /** Fetches a clone, and returns its folder. */
  readonly stage: (donor: string, signal: AbortSignal) => Promise<string>;
  /** Replaces the data of the stopped server, and returns the folder that has the former data. */
  readonly install: (donor: string, staged: string, lease: DatabaseLease) => Promise<string>;
  readonly isPrimary: (id: string) => Promise<boolean>;
  readonly log: Log;
}

interface Repair {
  readonly id: string;
  readonly life: string;
  readonly donor: string;
  readonly epoch: number;
  readonly over: AbortController;
  staged?: string;
}

export class OwnRepair {
  outcome: RepairOutcome | undefined;
  readonly #deps: OwnRepairDependencies;
  #repair: Repair | undefined;

  constructor(deps: OwnRepairDependencies) {
    this.#deps = deps;
  }

  get isActive(): boolean {
    return this.#repair !== undefined;
  }

  /** @returns whether the server has to stop now, for `install` */
  reconcile(lease: DatabaseLease | undefined): boolean {
    const repair = this.#repair;
    if (repair === undefined && lease !== undefined) this.#begin(lease);
    if (repair === undefined) return false;
    if (this.#deps.runId() !== repair.life) this.abandon('its server has restarted');
    else if (!isOrdered(repair, lease)) this.abandon('the primary has changed, or no longer asks for it');
    return this.#repair?.staged !== undefined;
  }

  #begin(lease: DatabaseLease): void {
    const { self, runId, stage, untilExit, log } = this.#deps;
    const order = lease.comparison?.repair;
    const donor = lease.primary;
    if (order?.server !== self || order.life !== runId() || order.id === this.outcome?.id) return;
    if (donor === null || donor === self || lease.state !== 'active') return;
    const repair: Repair = { ...order, donor, epoch: lease.epoch, over: new AbortController() };
    const fail = (problem: string): void => {
      if (this.#repair === repair) this.abandon(problem);
    };
    this.#repair = repair;
    log(`its data differs from that of ${donor}, which it clones`, 'warn');
    // The member may need a clone of its own then, and two cannot be received at once.
    void untilExit(repair.over.signal).then(() => repair.staged ?? fail('its server has stopped'));
    stage(donor, repair.over.signal).then(
      (staged) => {
        if (this.#repair !== repair) return discard(staged);
        repair.staged = staged;
        return undefined;
      },
      (error: unknown) => fail(messageOf(error)),
    );
  }

  /** Ends the current repair, if there is one. */
  abandon(problem: string): void {
    const repair = this.#repair;
    if (repair === undefined) return;
    this.#repair = undefined;
    this.outcome = { id: repair.id, problem };
    repair.over.abort();
    if (repair.staged !== undefined) discard(repair.staged);
    this.#deps.log(`keeps its data for now: ${problem}`, 'warn');
  }

  /**
   * Puts a fetched clone in place. The server must not be running. The clone lacks the latest writes, so it is used only while its
   * donor is the primary and has them.
   * @param read returns the latest lease
   */
  async install(read: () => Promise<DatabaseLease>): Promise<void> {
    const { install, isPrimary, log } = this.#deps;
    const repair = this.#repair;
    if (repair?.staged === undefined) return this.abandon('its server has stopped');
    try {
      const lease = await read();
      if (!isOrdered(repair, lease) || !(await isPrimary(repair.donor)))
        throw new OperationError('the primary has changed');
      const kept = await install(repair.donor, repair.staged, lease);
      this.#repair = undefined;
      this.outcome = { id: repair.id, kept };
      repair.over.abort();
      log(`has the data of ${repair.donor} now, and keeps its former data in ${kept}`, 'warn');
    } catch (error) {
      this.abandon(messageOf(error));
    }
  }
}

function isOrdered({ id, epoch }: Repair, lease: DatabaseLease | undefined): boolean {
  return lease?.epoch === epoch && lease.state === 'active' && lease.comparison?.repair?.id === id;
}

/** The next clone removes what is left. */
function discard(folder: string): void {
  void rm(folder, { recursive: true, force: true }).catch(() => undefined);
}
