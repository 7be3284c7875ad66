/** Describes and compares the results of scheduled jobs. Pure. */
import type { JobResult } from './job-status.ts';

export const TIMED_OUT = 'stopped at its timeout';

export function describeResult({ succeeded, outcome }: JobResult): string {
  return succeeded ? 'succeeded' : `failed (${outcome})`;
}

interface HasResult {
  readonly name: string;
  readonly last?: JobResult;
}

/** Returns the runs that have ended between two observations or statuses. */
export function newResults(
  before: readonly HasResult[] = [],
  now: readonly HasResult[] = [],
): Required<HasResult>[] {
  return now.flatMap(({ name, last }) =>
    last === undefined || before.some((job) => job.name === name && job.last?.id === last.id)
      ? []
      : [{ name, last }],
  );
}
