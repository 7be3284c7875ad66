/**
 * Decides whether there is enough evidence that a release has slowed a statement down. Durations alone prove little: new connections, cold
 * caches and a busy host all double them. Pure.
 */
import { isSlower, percentileOf, type Figures } from './query-figures.ts';

export interface Comparison {
  readonly before: Figures;
  readonly after: Figures;
}

/** The server's word counts if a statement now examines at least this many rows, and this many times as many as before. */
const MORE_WORK = { rows: 100, factor: 10 } as const;
/** Durations count with this many executions on each side, and once they have cost this many ms more in total. */
const BY_TIME = { executions: 30, extraTime: 1_000 } as const;
/** With fewer statements, their typical slowdown may be that of the culprits. */
const LEAST_PEERS = 5;

/** @param typical the result of `typicalSlowdown` for the statement's service */
export function isSlowedDown(comparison: Comparison, typical: number): boolean {
  const { before, after } = comparison;
  if (!isSlower(before, after)) return false;
  if (examinesMore(comparison)) return true;
  const expected = percentileOf(before, 50) * typical;
  const median = percentileOf(after, 50);
  return (
    Math.min(before.count, after.count) >= BY_TIME.executions &&
    median >= 2 * expected &&
    // Three of four executions are now slower than nearly all were.
    percentileOf(after, 25) > percentileOf(before, 90) &&
    (median - expected) * after.count >= BY_TIME.extraTime
  );
}

function examinesMore({ before: { examination: was }, after: { examination: now } }: Comparison): boolean {
  return (
    was !== undefined &&
    now !== undefined &&
    now.rows >= Math.max(MORE_WORK.rows, was.rows * MORE_WORK.factor)
  );
}

/** Returns the factor, at least 1, by which a service's median statement has slowed down. What all have in common is the host's doing. */
export function typicalSlowdown(comparisons: readonly Comparison[]): number {
  const factors = comparisons
    .filter(({ before, after }) => before.count > 0 && after.count > 0)
    .map(({ before, after }) => percentileOf(after, 50) / percentileOf(before, 50))
    .toSorted((a, b) => a - b);
  return factors.length < LEAST_PEERS ? 1 : Math.max(1, factors[Math.floor(factors.length / 2)] ?? 1);
}
