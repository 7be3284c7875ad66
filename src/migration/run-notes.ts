/** Informational messages about a migration run. */

import type { Expectations } from './expectations.ts';
import { schemaFingerprint } from './fingerprint.ts';
import { pendingSteps } from './look.ts';
import type { PlannedFile } from './plan.ts';
import type { Workplace } from './run-statement.ts';
import type { Foresight } from './shadow/foresight.ts';

/** Returns the message about the dry run, if there is anything to say before the statements run. */
export function foresightNote(foresight: Foresight): string | undefined {
  if (foresight.kind === 'unknown')
    return `without a shadow (${foresight.reason}): an interrupted statement will be judged by its words`;
  if (foresight.drift.length === 0) return undefined;
  const names = foresight.drift.map(({ object }) => object).join(', ');
  return `the schema is not what the files lead to: ${names}`;
}

/** Reports a successful run whose resulting schema differs from the shadow's. */
export async function tellSurprise(
  { beside, database, progress }: Workplace,
  planned: readonly PlannedFile[],
  expected: Expectations,
): Promise<void> {
  const last = pendingSteps(planned).at(-1);
  const after = last && expected.known(last.statement)?.after;
  if (after === undefined || (await schemaFingerprint(await beside.connection(), database)) === after) return;
  progress({
    kind: 'note',
    text: 'all is applied, but the schema is not as it was on the shadow: holdfast migrate verify shows where',
  });
}
