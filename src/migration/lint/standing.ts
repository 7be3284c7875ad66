/**
 * Tracks one recorded statement through a migration. Each deviation is stored with the behavior before it, and later
 * steps are compared with the new behavior. So an allowed or harmless deviation never hides a later one. Pure.
 */

import type { Step } from '../shadow/rehearsal.ts';
import type { Known } from './baseline.ts';
import { asKnown, differences, type Difference, type Done, type Observation } from './observation.ts';
import type { SentStatement } from './sent-statement.ts';
import type { RecordedStatement } from './recording.ts';
import { isExcused, type RowChanges } from './row-changes.ts';
import type { Tried } from './try-variations.ts';

export interface Standing {
  readonly known: Known;
  /** The form in which it is currently replayed. */
  sent: SentStatement;
  /** What it did when it last worked. */
  done: Done;
  /** The server's current error, if the statement fails. */
  refusal?: string;
  /** Rows have changed while the statement was failing. */
  hasOtherRows?: boolean;
  /** Its deviations from the behavior before the migration, oldest first. */
  deviations: readonly Deviation[];
  /** The outcomes of its value variations. */
  tried: readonly Tried[];
}

/** Where and how a recorded statement broke. */
export interface Broken {
  readonly step: Step;
  readonly recorded: RecordedStatement;
  readonly difference: Difference;
  /** The difference comes only from deleted synthetic rows, so real rows may be unaffected. */
  readonly isGuess?: boolean;
  /** The statement after which it works again, as FILE:LINE. */
  until?: string;
}

/** A breakage that was observed in a replay. */
interface Deviation extends Broken {
  /** The behavior before the deviation. */
  readonly before: Done;
}

export interface Moment {
  readonly step: Step;
  /** The tables, and columns as `table.column`, that can still be read. */
  readonly readable: ReadonlySet<string>;
  /** The migration statement changed only rows. */
  readonly isData: boolean;
  /** How it changed them. */
  readonly rows: RowChanges;
  /** It changed only query plans. See circumstances.ts. */
  readonly isPlanOnly: boolean;
}

export function standingOf(known: Known): Standing {
  return { known, sent: known.recorded, done: known.done, deviations: [], tried: known.tried };
}

/**
 * Records the statement's behavior after a step.
 * @returns how it broke at that step
 */
export function observeAfter(tracker: Standing, observed: Observation, context: Moment): Broken[] {
  if (observed.kind === 'done') return works(tracker, observed, context);
  if (context.isData) tracker.hasOtherRows = true;
  const refusal = `${observed.code} ${observed.message}`;
  if (tracker.refusal === refusal) return [];
  tracker.refusal = refusal;
  return deviate(tracker, differences(comparedAt(tracker, context), tracker.done, observed), context);
}

function works(tracker: Standing, observed: Done, context: Moment): Broken[] {
  const compared = comparedAt(tracker, context);
  const isData = context.isData || tracker.hasOtherRows === true;
  // The step inserted rows that the statement now also returns, which is tolerated.
  const isLonger = ({ isMore }: Difference): boolean => isData && isMore === true;
  restore(tracker, context, ({ before }) => differences(compared, before, observed).every(isLonger));
  const isOtherRows = isExcused(context.rows, tracker.done.effect);
  const isTolerated = (one: Difference): boolean =>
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
function restore(tracker: Standing, { step }: Moment, isAsBefore: (broken: Deviation) => boolean): void {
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

function deviate(tracker: Standing, found: readonly Difference[], { step, rows }: Moment): Broken[] {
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

function comparedAt({ known }: Standing, { readable }: Moment): Parameters<typeof differences>[0] {
  return { isOrdered: known.isOrdered, unstable: known.unstable, readable };
}
