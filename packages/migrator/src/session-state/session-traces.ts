/** Decides whether a statement may have left session state, so that the next file needs a reset. Pure. */

import type { SchemaExpectation } from '../journal/journal-writing.ts';

/** The objects whose definitions are stored, and not evaluated, when they are created. */
const storedCode = /^(?:view|procedure|function|parameter|trigger) /;

/**
 * A known single schema change leaves no state. The exceptions are temporary tables, which the schema does not show,
 * and a SELECT that runs, which may set variables.
 */
export function mayLeaveTraces(sql: string, outcome: SchemaExpectation | undefined): boolean {
  if (outcome?.isSingle !== true || outcome.after === undefined || outcome.after === outcome.before)
    return true;
  if (outcome.changes?.every(({ object }) => storedCode.test(object)) === true) return false;
  return /:=|\bSELECT\b/i.test(sql);
}
