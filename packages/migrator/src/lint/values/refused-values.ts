/** Finds values that the running version may send, and that worked before a schema change but no longer do. */

import type { MigrationStep } from '../../shadow/dry-run.ts';
import type { ChangeTraits } from '../change-traits.ts';
import { findingOf, affectedStatement, type LintFinding, type AffectedStatement } from '../finding.ts';
import type { RecordedStatement } from '../recording.ts';
import type { ReplayContext } from '../replay/replay-all.ts';
import type { StatementTracker } from '../replay/statement-tracker.ts';
import { tryVariations, type VariationResult } from './try-variations.ts';

export interface RefusedRequest {
  readonly trackers: readonly StatementTracker[];
  /** The statements that have already been reported for this step. */
  readonly deviating: ReadonlySet<RecordedStatement>;
  readonly traits: ChangeTraits;
}

/** Tries value variations on the statements that still work with their recorded values. */
export async function refusedValues(
  { application, signal }: ReplayContext,
  step: MigrationStep,
  { trackers, deviating, traits }: RefusedRequest,
): Promise<LintFinding[]> {
  const uses = new Map<number | undefined, AffectedStatement[]>();
  for (const tracker of trackers) {
    signal.throwIfAborted();
    const { known, sent, tried, refusal } = tracker;
    if (refusal !== undefined || tried.length === 0) continue;
    const again = await tryVariations(
      application,
      sent,
      tried.map(({ variation }) => variation),
    );
    // A variation that is refused here is dropped, so that it is not reported again.
    tracker.tried = again.filter(({ isRefused }) => !isRefused);
    for (const { was, is } of changedOutcomes(tried, again)) {
      if (!is.isRefused && deviating.has(known.recorded)) continue;
      const code = is.signature?.code;
      uses.set(code, [...(uses.get(code) ?? []), affectedStatement(known.recorded, describe(was, is))]);
    }
  }
  return [...uses].map(([code, uses]) =>
    findingOf(step, {
      rule: 'refuses-values',
      uses,
      ...traits,
      ...(code === undefined ? {} : { code }),
    }),
  );
}

interface Changed {
  readonly was: VariationResult;
  readonly is: VariationResult;
}

const mostShown = 3;

/** Returns one example of each distinct error, and one for all other changed outcomes. Pure. */
export function changedOutcomes(
  before: readonly VariationResult[],
  after: readonly VariationResult[],
): Changed[] {
  const found = new Map<string | undefined, Changed>();
  for (const [index, is] of after.entries()) {
    const was = before[index];
    if (!was || is.outcome === was.outcome) continue;
    const kind = JSON.stringify(is.signature);
    if (!found.has(kind)) found.set(kind, { was, is });
  }
  return [...found.values()].slice(0, mostShown);
}

function describe(was: VariationResult, is: VariationResult): string {
  const values = is.variation.map((parameters) => parameters.map(({ value }) => shown(value)).join(', '));
  const what = is.isRefused ? is.outcome : `changes${is.outcome} rows instead of changing${was.outcome} rows`;
  return `with (${values.join(') then (')}): ${what}`;
}

const mostCharacters = 40;

function shown(value: string | number | null): string {
  const text = JSON.stringify(value);
  return text.length <= mostCharacters
    ? text
    : `${text.slice(0, mostCharacters - 1)}… (${text.length - 2} characters)`;
}
