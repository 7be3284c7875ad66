/** Turns broken recorded statements into findings on the migration's statements. Pure. */

import type { MigrationStep } from '../../shadow/dry-run.ts';
import type { ChangeTraits } from '../change-traits.ts';
import { findingOf, affectedStatement, type LintFinding } from '../finding.ts';
import type { BehaviorChange } from './outcome.ts';
import type { LintRule } from '../rules.ts';
import type { BrokenStatement } from './statement-tracker.ts';

const ruleOf: Readonly<Record<BehaviorChange['how'], LintRule>> = {
  error: 'breaks-statement',
  rows: 'changes-result',
  effect: 'changes-effect',
  warning: 'adds-warning',
};

const guess = {
  severity: 'warning',
  message: 'the running version may miss the rows that are deleted here: those on the shadow are synthetic',
  rewrite: 'make sure that no running version needs such rows',
} as const;

/** Returns one finding for each combination of step, rule and error. */
export function brokenFindings(
  broken: readonly BrokenStatement[],
  traits: ReadonlyMap<MigrationStep, ChangeTraits>,
): LintFinding[] {
  const groups = Map.groupBy(
    broken,
    ({ step: { file, statement }, difference: { how, code }, until, isGuess }) =>
      JSON.stringify([file.file, statement.index, how, code ?? 0, until !== undefined, isGuess]),
  );
  return [...groups.values()].flatMap((group) => {
    const [first] = group;
    if (!first) return [];
    const { step, difference } = first;
    const uses = group.map(({ recorded, difference, until }) => ({
      ...affectedStatement(recorded, difference.detail),
      ...(until === undefined ? {} : { until }),
    }));
    const { how, code } = difference;
    return [
      findingOf(step, {
        rule: ruleOf[how],
        uses,
        ...traits.get(step),
        ...(code === undefined ? {} : { code }),
        ...(first.isGuess === true ? guess : {}),
      }),
    ];
  });
}
