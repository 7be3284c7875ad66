import { isMismatchProblem } from '../server/data-record.ts';
import { needsOperator } from './data-report.ts';

/** Returns whether a database's problem is that it has no data which it may use. Waiting does not resolve that. Pure. */
export function isDataLost(problem: string | undefined): boolean {
  return isMismatchProblem(problem) || needsOperator(problem);
}
