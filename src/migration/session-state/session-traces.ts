/** Decides whether a statement may have left session state, so that the next file needs a reset. Pure. */

import type { SchemaExpectation } from '../journal/journal-writing.ts';

/**
 * A known single schema change leaves no state. The exceptions are temporary tables, which the schema does not show,
 * and a SELECT, which may set variables.
 */
export function mayLeaveTraces(sql: string, outcome: SchemaExpectation | undefined): boolean {
  if (outcome?.isSingle !== true || outcome.after === undefined) return true;
  return outcome.after === outcome.before || /:=|\bSELECT\b/i.test(sql);
}
