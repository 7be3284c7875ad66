/**
 * Applies a migration set to a database: takes the locks, plans, does a dry run on a shadow, and runs the plan. It can
 * be interrupted anywhere and called again, and applies every statement exactly once.
 */

import type { SeveralServers } from '@holdfast/mariadb/options';
import { CleanSession } from '../session-state/clean-session.ts';
import type { DatabaseTarget } from '../connection/connect.ts';
import { SecondConnection } from '../connection/second-connection.ts';
import { Predictions } from './predictions.ts';
import { schemaFingerprint } from '../schema/fingerprint.ts';
import { requireUnambiguousEscapes, requireMatchingJournal, requirePacketSize } from './validate.ts';
import { setForDatabase } from '../files/flyway-in-use.ts';
import { Journal } from '../journal/journal.ts';
import type { HeldLease } from '../locks/lease.ts';
import { requireNoInterruptedImport } from '../import/interrupted-import.ts';
import { holdLocks, type MigrationLockOptions } from '../locks/hold-locks.ts';
import { inspectAndPlan, pendingSteps, type JournaledDatabase } from './inspect.ts';
import { MigrationRefused } from '../migration-failure.ts';
import type { MigrationFile, MigrationSet } from '../files/migration-set.ts';
import { OwnCommits } from '../journal/own-commits.ts';
import type { PlannedFile } from '../plan.ts';
import type { ReportProgress } from '../progress.ts';
import type { LiveSchema } from './recovery.ts';
import type { ReleasePhase } from '../release-phase.ts';
import { requireNoHold } from './restore-hold.ts';
import { leavesTraces, runFile, type AppliedFile } from './run-file.ts';
import type { MigrationContext } from './run-statement.ts';
import type { PredictedSteps, Prediction } from '../shadow/prediction.ts';
import type { ShadowSettings } from '../shadow/perform-dry-run.ts';
import { readTableSizes, smallBytes } from '../schema/table-sizes.ts';
import { readOwnTopology } from '../tables/own-topology.ts';
import { predictGuarded, type GuardedPlan } from '../tables/table-guard.ts';
import { withTarget } from '../connection/with-target.ts';

export interface RunOptions {
  /** The migrator's database URL. See connection-url.ts. */
  readonly url: string;
  readonly set: MigrationSet;
  /** Kills the running statement. Its effect is rolled back, or the next run detects it. */
  readonly signal: AbortSignal;
  readonly progress: ReportProgress;
  /**
   * The part of the set to apply. By default everything is applied in order, with a warning about contract migrations.
   */
  readonly phase?: ReleasePhase;
  /** No version of the application uses the database yet. One without tables always counts as unused. */
  readonly isUnused?: boolean;
  /** Where a shadow may be created. Without one, an interrupted statement is judged by its keywords. */
  readonly shadow?: ShadowSettings;
  /** How long to wait for another migrator, in ms. */
  readonly lockWaitMs?: number;
  /** After how many ms without a heartbeat the lease may be taken over. */
  readonly leaseLifeMs?: number;
  /** How long the application may block one statement, in ms. */
  readonly blockedMs?: number;
  /** A table with more bytes than this is copied only if the file allows it. */
  readonly largeBytes?: number;
  /** The URLs of the replicas that a backfill waits for. */
  readonly replicas?: readonly string[];
}

/** The result of one run. */
export interface MigrationReport {
  /** The files whose last statement was applied by this run. */
  readonly applied: readonly AppliedFile[];
  /** How many files of the set had been applied before. */
  readonly before: number;
  /** In the `expand` phase, the names of the files that wait until no instance of an older version is left. */
  readonly later: readonly string[];
  readonly durationMs: number;
}

const defaultLockWaitMs = 10 * 60_000;
const defaultBlockedMs = 5 * 60_000;

/**
 * Brings the database at `url` to the state of `set`.
 * @throws MigrationRefused if the journal and the files do not match
 * @throws MigrationFailure if the server rejects a statement
 * @throws UserError or OperationError for a problem with the URL, the server, the privileges or the connection
 */
export async function runMigrations(options: RunOptions): Promise<MigrationReport> {
  const startedAt = performance.now();
  const { applied, later } = await withTarget(options, (target) => migrate(target, options));
  const before = options.set.files.length - applied.length - later.length;
  return {
    applied,
    before,
    later: later.map(({ file }) => file),
    durationMs: performance.now() - startedAt,
  };
}

export function lockOptions(options: Omit<RunOptions, 'set'>): MigrationLockOptions {
  const { url, signal, progress, lockWaitMs = defaultLockWaitMs, leaseLifeMs } = options;
  return { url, signal, progress, waitMs: lockWaitMs, ...(leaseLifeMs === undefined ? {} : { leaseLifeMs }) };
}

interface Done {
  readonly applied: readonly AppliedFile[];
  readonly later: readonly MigrationFile[];
}

async function migrate(target: DatabaseTarget, requested: RunOptions): Promise<Done> {
  const { connection, database } = target;
  await using beside = new SecondConnection(requested.url);
  const session = await CleanSession.begin(target, beside);
  const journaled: JournaledDatabase = { connection, database, journal: new Journal(connection, database) };
  await using locks = await holdLocks(target, lockOptions(requested));
  await requireNoInterruptedImport(target);
  const options = { ...requested, set: await setForDatabase(journaled, requested.set) };
  const { now: pending, later } = await requireMatchingJournal(journaled, options);
  await requireNoHold(connection, { now: pending, later });
  if (pending.length === 0) return { applied: [], later };
  requireUnambiguousEscapes(pending, session.settings);
  await requirePacketSize(target, pending);
  await journaled.journal.prepare();
  const lease = await locks.takeLease();
  await journaled.journal.takeOver(lease);
  const topology = await readOwnTopology(connection);
  const run = { options, session, beside, lease, later, isCluster: locks.isCluster, topology };
  return { applied: await applyPending(journaled, run), later };
}

interface Run {
  readonly options: RunOptions;
  readonly session: CleanSession;
  readonly beside: SecondConnection;
  readonly lease: HeldLease;
  /** The files that are left for a later phase. */
  readonly later: readonly MigrationFile[];
  readonly isCluster: boolean;
  readonly topology: SeveralServers | undefined;
}

/** The caller must hold both locks. */
async function applyPending(journaled: JournaledDatabase, run: Run): Promise<AppliedFile[]> {
  const { options, session, later, topology } = run;
  const { signal, progress, shadow } = options;
  const { plan, live, rows } = await inspectAndPlan(journaled, options.set);
  if (plan.kind === 'refused') throw new MigrationRefused(plan.problems);
  const planned = plan.files.filter(({ file }) => !later.includes(file));
  const set = { ...options.set, files: options.set.files.filter((file) => !later.includes(file)) };
  const request = shadow && {
    journaled,
    set,
    session: session.settings,
    shadow,
    planned,
    rows,
    live,
    signal,
  };
  const guarded = request && (await predictGuarded(request, topology));
  const due = guarded?.planned ?? planned;
  const steps = guarded && announce(guarded, progress);
  const expected = new Predictions(pendingSteps(due), steps);
  try {
    const work = await runContext(journaled, run, live);
    const applied = await runFiles(work, due, run, expected);
    await reportSchemaMismatch(work, due, expected);
    await finishDryRun(work, steps);
    return applied;
  } catch (error) {
    await steps?.abandon();
    throw error;
  }
}

/**
 * Reports the notes that precede the run.
 * @returns the shadow's predictions
 */
function announce({ prediction, notes }: GuardedPlan, progress: ReportProgress): PredictedSteps | undefined {
  for (const text of [predictionNote(prediction), ...notes])
    if (text !== undefined) progress({ kind: 'note', text });
  return prediction.kind === 'known' ? prediction.steps : undefined;
}

/** Waits for the dry run, because its result is cached only if it finishes. */
async function finishDryRun(
  { progress }: MigrationContext,
  steps: PredictedSteps | undefined,
): Promise<void> {
  const reason = await steps?.finish();
  if (reason !== undefined) progress({ kind: 'note', text: `the dry run did not finish: ${reason}` });
}

async function runContext(
  journaled: JournaledDatabase,
  { options, beside, lease, isCluster, topology }: Run,
  { notTransactional, objects }: LiveSchema,
): Promise<MigrationContext> {
  const { signal, progress, blockedMs = defaultBlockedMs } = options;
  const { largeBytes = smallBytes, replicas = [] } = options;
  const large = {
    sizes: await readTableSizes(journaled.connection, journaled.database),
    fromBytes: largeBytes,
  };
  const hasLarge = [...large.sizes.values()].some(({ bytes }) => bytes > largeBytes);
  const ownCommits = new OwnCommits({
    isCluster,
    notTransactional,
    hasLarge,
    database: journaled.database,
    objects,
  });
  const isUnused =
    options.isUnused === true || ![...objects.keys()].some((name) => name.startsWith('table '));
  return {
    ...journaled,
    beside,
    lease,
    progress,
    signal,
    blockedMs,
    large,
    ownCommits,
    replicas,
    topology,
    isUnused,
  };
}

async function runFiles(
  work: MigrationContext,
  planned: readonly PlannedFile[],
  { session, isCluster }: Run,
  expected: Predictions,
): Promise<AppliedFile[]> {
  const applied: AppliedFile[] = [];
  try {
    let isClean = true;
    for (const file of planned) {
      if (!isClean) await session.renew(isCluster);
      applied.push(await runFile(work, file, expected));
      isClean = !leavesTraces(file, expected);
    }
    await work.journal.flush(work.lease);
    return applied;
  } catch (error) {
    await flushJournal(work);
    throw error;
  }
}

/** Writes any deferred journal record if that is still possible. Otherwise the next run infers it from the schema. */
async function flushJournal({ connection, journal, lease }: MigrationContext): Promise<void> {
  try {
    // A statement that was never sent may have left its transaction open.
    await connection.query('ROLLBACK');
    await journal.flush(lease);
  } catch {
    // The connection or the lease is lost.
  }
}

/** Returns the message about the dry run, if there is anything to say before the statements run. */
function predictionNote(prediction: Prediction): string | undefined {
  if (prediction.kind === 'unknown')
    return `no dry run on a shadow database (${prediction.reason}): an interrupted statement will be judged by its keywords`;
  if (prediction.drift.length === 0) return undefined;
  const names = prediction.drift.map(({ object }) => object).join(', ');
  return `the schema differs from what the files produce: ${names}`;
}

/** Reports a successful run whose resulting schema differs from the shadow's. */
async function reportSchemaMismatch(
  { beside, database, progress }: MigrationContext,
  planned: readonly PlannedFile[],
  expected: Predictions,
): Promise<void> {
  const last = pendingSteps(planned).at(-1);
  const after = last && expected.known(last.statement)?.after;
  if (after === undefined || (await schemaFingerprint(await beside.connection(), database)) === after) return;
  progress({
    kind: 'note',
    text: 'everything is applied, but the schema differs from the dry run: holdfast migrate verify shows where',
  });
}
