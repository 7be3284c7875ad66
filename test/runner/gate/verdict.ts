/** Judges a file by its runs on the present code. Pure. */
import type { Result } from '../records.ts';

export type Verdict = 'passed' | 'failed' | 'flaky' | 'not run';

/** A failure stands until the code changes, so repeating a file cannot get it through the gate. */
export function verdictOf(runs: readonly Pick<Result, 'isGreen'>[]): Verdict {
  if (runs.length === 0) return 'not run';
  if (runs.every(({ isGreen }) => isGreen)) return 'passed';
  return runs.some(({ isGreen }) => isGreen) ? 'flaky' : 'failed';
}
