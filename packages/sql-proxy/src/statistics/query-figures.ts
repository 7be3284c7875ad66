/** What is counted for each statement, and how the SQL proxy reports it. A sidecar may be older than the agent, so fields are only added. Pure. */
import { total } from '@holdfast/base/metrics';

/** One row of `EXPLAIN`, which has names but no values. */
export interface PlanStep {
  readonly table: string;
  /** The access type, such as `ref`, or `ALL` for a full scan. */
  readonly type: string;
  /** The index, or an empty text. */
  readonly key: string;
  /** The optimizer's estimate. */
  readonly rows: number;
  readonly extra: string;
}

/** What the server did for one execution. */
export interface Examination {
  readonly plan: readonly PlanStep[];
  readonly rows: number;
  /** Writes and slow reads are not repeated, so `rows` is the optimizer's estimate for them. */
  readonly isEstimated: boolean;
}

export interface Figures {
  count: number;
  /** The total, in ms. */
  time: number;
  /** The number of executions by `bucketOf` their duration. */
  readonly buckets: Record<string, number>;
  /** With `spreadReads`, the number of executions by `Place`. */
  places?: Record<string, number> | undefined;
  /** The latest one. */
  examination?: Examination | undefined;
}

export interface ReportedStatement extends Figures {
  /** The beginning of the instance's revision hash. It is empty for jobs and commands. */
  readonly version: string;
  readonly shape: string;
}

/** The statements of one service that have ended during the last `span` ms. */
export interface StatementReport {
  readonly span: number;
  readonly statements: readonly ReportedStatement[];
}

/** Buckets grow by 19 %, so a percentile is off by at most 9 %. */
const BUCKETS_PER_DOUBLING = 4;
const SHORTEST_MS = 0.01;

export function bucketOf(ms: number): number {
  return Math.round(Math.log2(Math.max(ms, SHORTEST_MS)) * BUCKETS_PER_DOUBLING);
}

export function noFigures(): Figures {
  return { count: 0, time: 0, buckets: {} };
}

/** @param parts the oldest first */
export function sumOf(parts: readonly Figures[]): Figures {
  const sum = noFigures();
  for (const { count, time, buckets, places = {}, examination } of parts) {
    sum.count += count;
    sum.time += time;
    sum.examination = examination ?? sum.examination;
    for (const bucket of Object.keys(buckets))
      sum.buckets[bucket] = (sum.buckets[bucket] ?? 0) + (buckets[bucket] ?? 0);
    for (const [place, executions] of Object.entries(places)) addPlace(sum, place, executions);
  }
  return sum;
}

export function addPlace(figures: Figures, place: string, executions: number): void {
  figures.places ??= {};
  figures.places[place] = (figures.places[place] ?? 0) + executions;
}

/** Returns it in ms, or 0 without executions. */
export function percentileOf({ buckets }: Figures, percent: number): number {
  let left = (total(Object.values(buckets)) * percent) / 100;
  for (const bucket of Object.keys(buckets)
    .map(Number)
    .toSorted((a, b) => a - b)) {
    left -= buckets[bucket] ?? 0;
    if (left <= 1e-9) return 2 ** (bucket / BUCKETS_PER_DOUBLING);
  }
  return 0;
}

/** A statement is slower if its median has grown by this factor and this many ms, over this many executions on each side. */
const SLOWER = { factor: 2, ms: 1, executions: 3 } as const;

export function isSlower(before: Figures, after: Figures): boolean {
  if (Math.min(before.count, after.count) < SLOWER.executions) return false;
  const median = percentileOf(before, 50);
  return percentileOf(after, 50) >= Math.max(median * SLOWER.factor, median + SLOWER.ms);
}
