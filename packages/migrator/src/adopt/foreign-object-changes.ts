/**
 * Finds statements that would change or drop another application's objects. This catches a name that two applications
 * have both chosen before any data is lost. Pure.
 */

import type { DryRunStep, MigrationStep } from '../shadow/dry-run.ts';

/** The rule name for an `allow` directive. */
const rule = 'changes-others';

/**
 * Returns a message for the first statement that touches each object, unless that is allowed. `known` returns a step's
 * prediction.
 */
export function changesToForeignObjects(
  steps: readonly MigrationStep[],
  known: (index: number) => Pick<DryRunStep, 'changes'> | undefined,
  others: ReadonlySet<string>,
): string[] {
  const seen = new Set<string>();
  return steps.flatMap(({ file, statement }, index) => {
    const changed = (known(index)?.changes ?? []).filter(
      ({ object }) => others.has(object) && !seen.has(object),
    );
    for (const { object } of changed) seen.add(object);
    if (statement.allowances.some((allowance) => allowance.rule === rule)) return [];
    return changed.map(
      ({ object, expected }) =>
        `${file.file}:${statement.line}: statement ${statement.index} ${expected === undefined ? 'drops' : 'changes'} the ${object}, ` +
        'which a baseline assigned to another application: remove the statement, or add above it ' +
        `-- holdfast: allow ${rule} REASON`,
    );
  });
}
