/**
 * The primary's part in keeping all servers equal, for one epoch. It notices schema changes, starts the comparisons and repairs
 * that are due, publishes the result in the lease, and tells a switchover whether its target has the primary's values.
 */
import { isDeepStrictEqual } from 'node:util';
import { messageOf, type Log } from '@holdfast/base';
import { isAnyDatabaseLocked } from '@holdfast/mariadb';
import { DRILL_SCHEMA } from '@holdfast/mariadb/accounts';
import type { Queryable } from '@holdfast/mariadb/compare';
import type { LeaseKeeper } from '../cluster/lease-keeper.ts';
import type { DatabaseLease } from '../cluster/lease.ts';
import type { Agreement } from '../cluster/switchover-gate.ts';
import { NO_COMPARISON, type ComparisonRecord } from './comparison-record.ts';
import type { ComparisonState } from './comparison-state.ts';
import { progressText } from './comparison-text.ts';
import { ComparisonWork } from './comparison-work.ts';
import { dueReason, takenOver, withDueRun } from './record-changes.ts';
import { RepairOrders } from './repair-orders.ts';
import { Survey, type SurveyDependencies } from './survey.ts';
import type { ComparisonDependencies } from './table-comparison.ts';
import { usualPause, type PollPause } from '../server/idle-polling.ts';

/** All values are in ms. */
const TIMING = {
  /** The interval between looks at the data directory, and that while a switchover or a command waits. */
  poll: 500,
  hurry: 50,
  /** At rest the other members are polled this rarely. A switchover needs a newer answer. */
  peers: 10_000,
  fresh: 2_000,
  /** Mere progress is written to the lease at most this often. */
  progress: 1_000,
  /** Comparisons and repairs wait until the schema has not changed for a moment and the migrations have ended, up to a limit. */
  quiet: 500,
  migrations: 60_000,
  /** During a comparison, the lineage is stored after this long for each table, because storing it takes longer with more of them. */
  sharePerTable: 2,
} as const;

export interface ComparerDependencies extends SurveyDependencies, Omit<ComparisonDependencies, 'runIdOf'> {
  /** A session that no comparison keeps busy. */
  readonly probe: Queryable;
  readonly self: string;
  readonly database: string;
  /** `database.verify`, if the file sets it. */
  readonly schedule: string | undefined;
  readonly keeper: LeaseKeeper;
  readonly isPrimary: () => boolean;
  /** The member has restarted with another keeper. */
  readonly isOver: () => boolean;
  readonly pause?: PollPause;
  readonly log: Log;
}

export class Comparer {
  readonly #deps: ComparerDependencies;
  readonly #state: ComparisonState;
  readonly #work: ComparisonWork;
  readonly #repairs: RepairOrders;
  #working: Promise<void> | undefined;
  #polledAt = -Infinity;
  #publishedAt = -Infinity;
  #shareAt = -Infinity;
  /** The servers whose latest results may be only in memory. They agree once those are stored, or the next primary would lack them. */
  #unshared: readonly string[] = [];
  #migratingSince: number | undefined;
  #problem: string | undefined;

  constructor(lease: DatabaseLease, deps: ComparerDependencies) {
    const { self, others, log, clock } = deps;
    const survey = new Survey(deps);
    const record = takenOver(lease.comparison ?? NO_COMPARISON, self, others());
    const isMigrating = (): Promise<boolean> => this.#isMigrating();
    this.#deps = deps;
    this.#state = { record, lease, survey, failures: new Map(), others, isMigrating, log, clock };
    this.#work = new ComparisonWork(this.#state, { ...deps, runIdOf: (id) => survey.peer(id).runId });
    this.#repairs = new RepairOrders(this.#state);
  }

  /** Runs until the epoch is over or the signal is aborted, and never rejects. */
  async run(signal: AbortSignal): Promise<void> {
    const { keeper, isPrimary, isOver, log } = this.#deps;
    const state = this.#state;
    for (
      let { lease } = keeper;
      lease?.epoch === state.lease.epoch && !isOver() && !signal.aborted;
      { lease } = keeper
    ) {
      state.lease = lease;
      try {
        if (isPrimary()) await this.#reconcile(signal);
        this.#problem = undefined;
      } catch (error) {
        if (messageOf(error) !== this.#problem) log(`can't compare the servers: ${messageOf(error)}`, 'warn');
        this.#problem = messageOf(error);
      }
      await this.#pause(signal);
    }
  }

  /** A switchover that waits for a long comparison gains nothing from a hurry before that has ended. */
  async #pause(signal: AbortSignal): Promise<void> {
    const { keeper } = this.#deps;
    const isAwaited = keeper.lease?.wanted !== null;
    const working = isAwaited ? this.#working : undefined;
    const { pause = usualPause } = !isAwaited && this.#isAtRest ? this.#deps : {};
    const [ms, end] =
      isAwaited && working === undefined ? [TIMING.hurry, signal] : pause(TIMING.poll, signal);
    const next = keeper.nextChange(keeper.relax(ms), end);
    await Promise.race([next, working ?? next]);
  }

  async #reconcile(signal: AbortSignal): Promise<void> {
    const { others, schedule, clock } = this.#deps;
    const state = this.#state;
    const { survey } = state;
    const hasChanged = await survey.readOwn();
    if (hasChanged || !this.#isAtRest || clock() - this.#polledAt > TIMING.peers) {
      await survey.readPeers(state.record.repair?.server);
      this.#polledAt = clock();
      await this.#repairs.reconcile();
      const before = state.record.unverified;
      const isComplete = survey.ready.length === others().length;
      state.record = withDueRun(this.#surveyed(), {
        request: state.lease.verify,
        schedule,
        isComplete,
        now: Date.now(),
      });
      if (this.#work.isDue)
        this.#working ??= this.#work.run(signal).finally(() => (this.#working = undefined));
      await this.#share(before);
    }
    await this.#publish();
  }

  /** @param before the servers that were unverified at the last reconciliation */
  async #share(before: readonly string[]): Promise<void> {
    const { survey, record, clock } = this.#state;
    const mayWait = this.#working !== undefined && isDeepStrictEqual(record.unverified, before);
    if (mayWait && clock() < this.#shareAt) return;
    await survey.share();
    this.#unshared = record.unverified;
    this.#shareAt = clock() + TIMING.sharePerTable * Object.keys(survey.marks).length;
  }

  get #isAtRest(): boolean {
    const { record, lease } = this.#state;
    const isAsked = lease.wanted !== null || (lease.verify !== null && lease.verify.id !== record.answered);
    const isOpen = record.unverified.length > 0 || record.differences.some(({ isToRepair }) => isToRepair);
    const isDue = dueReason(record, { schedule: this.#deps.schedule, now: Date.now() }) !== undefined;
    return !isAsked && !isOpen && !isDue && record.progress === undefined && this.#working === undefined;
  }

  /** Returns the record with the servers that have tables to compare, and without those that were removed or a drill's table that was dropped. */
  #surveyed(): ComparisonRecord {
    const { record, survey, others } = this.#state;
    // Any other table that is gone may have been renamed.
    const hasDrill = Object.keys(survey.marks).some((file) => file.startsWith(`${DRILL_SCHEMA}/`));
    const differences = record.differences.filter(
      ({ server, table }) => others().includes(server) && (hasDrill || !table.startsWith(`${DRILL_SCHEMA}.`)),
    );
    const unverified = others().filter((id) => {
      if (differences.some(({ server }) => server === id)) return false;
      const files = survey.unverified(id);
      return files === undefined ? record.unverified.includes(id) : files.size > 0;
    });
    if (unverified.length + differences.length === 0) this.#migratingSince = undefined;
    return { ...record, differences, unverified };
  }

  async #publish(): Promise<void> {
    const { keeper, clock, isPrimary } = this.#deps;
    const state = this.#state;
    const published = keeper.lease?.comparison;
    // The lease has no undefined fields, once it has been stored.
    const [before, now] = [published ?? null, state.record].map(
      (one) => JSON.parse(JSON.stringify(one)) as ComparisonRecord | null,
    );
    if (isDeepStrictEqual(before, now) || now === undefined || !isPrimary()) return;
    const isProgress = isDeepStrictEqual(withoutProgress(before), withoutProgress(now));
    if (isProgress && clock() - this.#publishedAt < TIMING.progress) return;
    // If another write was first, this is tried again at once, since the lease has changed.
    if (await keeper.change({ comparison: now }, { epoch: state.lease.epoch })) this.#publishedAt = clock();
  }

  async #isMigrating(): Promise<boolean> {
    const { probe, database, clock } = this.#deps;
    const { lease, survey } = this.#state;
    if (lease.wanted !== null) return false;
    const isMigrating =
      clock() - survey.changedAt < TIMING.quiet || (await isAnyDatabaseLocked(probe, database));
    this.#migratingSince = isMigrating ? (this.#migratingSince ?? clock()) : undefined;
    return isMigrating && clock() - (this.#migratingSince ?? 0) < TIMING.migrations;
  }

  /** Returns whether a server has the primary's values. It only looks at the data directory, so it is quick. */
  async agreement(id: string): Promise<Agreement> {
    const { keeper, clock } = this.#deps;
    const { survey } = this.#state;
    const isCurrent = await survey.isCurrent();
    const differences = this.#state.record.differences.filter(({ server }) => server === id);
    if (differences.some(({ isToRepair }) => isToRepair))
      return { kind: 'pending', obstacle: `${id} differs from the primary, and is being repaired` };
    if (differences.length > 0) return { kind: 'differs', obstacle: `${id} differs from the primary` };
    const peer = survey.peer(id);
    if (!isCurrent || clock() - peer.seenAt > keeper.stretch(TIMING.fresh)) return { kind: 'pending' };
    if (survey.unverified(id)?.size === 0)
      return { kind: this.#unshared.includes(id) ? 'pending' : 'agrees' };
    return peer.state === 'absent' || peer.marks === undefined
      ? { kind: 'absent' }
      : { kind: 'pending', obstacle: this.#pendingText(id) };
  }

  #pendingText(id: string): string {
    const { record, failures } = this.#state;
    const { progress } = record;
    const detail =
      failures.get(id) ?? (progress && progressText({ done: progress.done, total: progress.total }));
    return `${id} is being compared with the primary${detail === undefined ? '' : ` (${detail})`}`;
  }
}

function withoutProgress(record: ComparisonRecord | null | undefined): unknown {
  return (
    record && { ...record, progress: undefined, full: record.full && { ...record.full, after: undefined } }
  );
}
