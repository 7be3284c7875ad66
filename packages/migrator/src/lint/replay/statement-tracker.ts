/**
 * Tracks one recorded statement through a migration. Each deviation is stored with the behavior before it, and later
 * steps are compared with the new behavior. So an allowed or harmless deviation never hides a later one. Pure.
 */

import type { MigrationStep } from '../../shadow/dry-run.ts';
import type { BaselineStatement } from './baseline.ts';
import {
  asKnown,
  differences,
  type BehaviorChange,
  type StatementSuccess,
  type StatementOutcome,
} from './outcome.ts';
import type { PreparedReplay } from './prepared-replay.ts';
import type { RecordedStatement } from '../recording.ts';
import { isExcused, type RowChanges } from './row-changes.ts';
import type { VariationResult } from '../values/try-variations.ts';

export interface StatementTracker {
  readonly known: BaselineStatement;
  /** The form in which it is currently replayed. */
  sent: PreparedReplay;
  /** What it did when it last worked. */
  done: StatementSuccess;
  /** The server's current error, if the statement fails. */
  refusal?: string;
  /** Rows have changed while the statement was failing. */
  hasOtherRows?: boolean;
  /** Its deviations from the behavior before the migration, oldest first. */
  deviations: readonly Deviation[];
  /** The outcomes of its value variations. */
  tried: readonly VariationResult[];
}

/** Where and how a recorded statement broke. */
export interface BrokenStatement {
  readonly step: MigrationStep;
  readonly recorded: RecordedStatement;
  readonly difference: BehaviorChange;
  /** The difference comes only from deleted synthetic rows, so real rows may be unaffected. */
  readonly isGuess?: boolean;
  /** The statement after which it works again, as FILE:LINE. */
  until?: string;
}

/** A breakage that was observed in a replay. */
interface Deviation extends BrokenStatement {
  /** The behavior before the deviation. */
  readonly before: StatementSuccess;
}

export interface StepContext {
  readonly step: MigrationStep;
  /** The tables, and columns as `table.column`, that can still be read. */
  readonly readable: ReadonlySet<string>;
  /** The migration statement changed only rows. */
  readonly isData: boolean;
  /** How it changed them. */
  readonly rows: RowChanges;
  /** It changed only query plans. See change-traits.ts. */
  readonly isPlanOnly: boolean;
}

export function trackerOf(known: BaselineStatement): StatementTracker {
  return { known, sent: known.recorded, done: known.done, deviations: [], tried: known.tried };
}

/**
 * Records the statement's behavior after a step.
 * @returns how it broke at that step
 */
export function observeAfter(
  tracker: StatementTracker,
  observed: StatementOutcome,
  context: StepContext,
): BrokenStatement[] {
  if (observed.kind === 'done') return works(tracker, observed, context);
  if (context.isData) tracker.hasOtherRows = true;
  const refusal = `${observed.code} ${observed.message}`;
  if (tracker.refusal === refusal) return [];
  tracker.refusal = refusal;
  return deviate(tracker, differences(comparedAt(tracker, context), tracker.done, observed), context);
}

function works(
  tracker: StatementTracker,
  observed: StatementSuccess,
  context: StepContext,
): BrokenStatement[] {
  const compared = comparedAt(tracker, context);
  const isData = context.isData || tracker.hasOtherRows === true;
  // The step inserted rows that the statement now also returns, which is tolerated.
  const isLonger = ({ isMore }: BehaviorChange): boolean => isData && isMore === true;
  restore(tracker, context, ({ before }) => differences(compared, before, observed).every(isLonger));
  const isOtherRows = isExcused(context.rows, tracker.done.effect);
  const isTolerated = (one: BehaviorChange): boolean =>
    isLonger(one) ||
    (isOtherRows && one.how !== 'warning') ||
    (context.isPlanOnly && one.isSameSize === true);
  const found = differences(compared, tracker.done, observed).filter((one) => !isTolerated(one));
  const deviating = deviate(tracker, found, context);
  tracker.done = asKnown(tracker.known.done, observed);
  delete tracker.refusal;
  delete tracker.hasOtherRows;
  return deviating;
}

/**
 * Closes the deviations that this step has undone: the first whose earlier behavior is back, all later ones, and every
 * error.
 */
function restore(
  tracker: StatementTracker,
  { step }: StepContext,
  isAsBefore: (broken: Deviation) => boolean,
): void {
  const { deviations } = tracker;
  const first = deviations.findIndex(isAsBefore);
  const kept = deviations.filter(
    ({ difference }, index) => difference.how !== 'error' && (first === -1 || index < first),
  );
  for (const broken of deviations)
    if (!kept.includes(broken)) broken.until = `${step.file.file}:${step.statement.line}`;
  const [restored] = first === -1 ? [] : deviations.slice(first);
  if (restored) tracker.done = restored.before;
  tracker.deviations = kept;
}

function deviate(
  tracker: StatementTracker,
  found: readonly BehaviorChange[],
  { step, rows }: StepContext,
): BrokenStatement[] {
  const { known, done: before } = tracker;
  const broken = found.map((difference): Deviation => ({
    step,
    recorded: known.recorded,
    difference,
    before,
    ...(rows.isRemoving && rows.isMadeUp ? { isGuess: true } : {}),
  }));
  tracker.deviations = [...tracker.deviations, ...broken];
  return broken;
}

function comparedAt(
  { known }: StatementTracker,
  { readable }: StepContext,
): Parameters<typeof differences>[0] {
  return { isOrdered: known.isOrdered, unstable: known.unstable, readable };
}
