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
  readonly isOtherWay: boolean;
}

export function standingOf(known: Known): Standing {
  return { known, sent: known.recorded, done: known.done, deviations: [], tried: known.tried };
}

/**
 * Records the statement's behavior after a step.
 * @returns how it broke at that step
 */
export function observeAfter(standing: Standing, observed: Observation, moment: Moment): Broken[] {
  if (observed.kind === 'done') return works(standing, observed, moment);
  if (moment.isData) standing.hasOtherRows = true;
  const refusal = `${observed.code} ${observed.message}`;
  if (standing.refusal === refusal) return [];
  standing.refusal = refusal;
  return deviate(standing, differences(comparedAt(standing, moment), standing.done, observed), moment);
}

function works(standing: Standing, observed: Done, moment: Moment): Broken[] {
  const compared = comparedAt(standing, moment);
  const isData = moment.isData || standing.hasOtherRows === true;
  // The step inserted rows that the statement now also returns, which is tolerated.
  const isLonger = ({ isMore }: Difference): boolean => isData && isMore === true;
  restore(standing, moment, ({ before }) => differences(compared, before, observed).every(isLonger));
  const isOtherRows = isExcused(moment.rows, standing.done.effect);
  const isTolerated = (one: Difference): boolean =>
    isLonger(one) || (isOtherRows && one.how !== 'warning') || (moment.isOtherWay && one.isSameSize === true);
  const found = differences(compared, standing.done, observed).filter((one) => !isTolerated(one));
  const deviating = deviate(standing, found, moment);
  standing.done = asKnown(standing.known.done, observed);
  delete standing.refusal;
  delete standing.hasOtherRows;
  return deviating;
}

/**
 * Closes the deviations that this step has undone: the first whose earlier behavior is back, all later ones, and every
 * error.
 */
function restore(standing: Standing, { step }: Moment, isAsBefore: (broken: Deviation) => boolean): void {
  const { deviations } = standing;
  const first = deviations.findIndex(isAsBefore);
  const kept = deviations.filter(
    ({ difference }, index) => difference.how !== 'error' && (first === -1 || index < first),
  );
  for (const broken of deviations)
    if (!kept.includes(broken)) broken.until = `${step.file.file}:${step.statement.line}`;
  const [restored] = first === -1 ? [] : deviations.slice(first);
  if (restored) standing.done = restored.before;
  standing.deviations = kept;
}

function deviate(standing: Standing, found: readonly Difference[], { step, rows }: Moment): Broken[] {
  const { known, done: before } = standing;
  const broken = found.map((difference): Deviation => ({
    step,
    recorded: known.recorded,
    difference,
    before,
    ...(rows.isRemoving && rows.isMadeUp ? { isGuess: true } : {}),
  }));
  standing.deviations = [...standing.deviations, ...broken];
  return broken;
}

function comparedAt({ known }: Standing, { readable }: Moment): Parameters<typeof differences>[0] {
  return { isOrdered: known.isOrdered, unstable: known.unstable, readable };
}
