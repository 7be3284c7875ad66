/** Condenses the trials to a curve of latency against users. Pure. */
import type { TrialResult } from '../measure-capacity.ts';

export interface KneePoint {
  readonly users: number;
  /** The latency in ms, or Infinity when responses stopped coming. */
  readonly latency: number;
  /** Correct responses per second. */
  readonly served: number;
}

/** Trials whose user counts differ by less than this factor form one point. */
const NEAR = 1.06;

/** Returns the points in order of users, each with the medians of its trials. */
export function kneePoints(tried: readonly TrialResult[]): KneePoint[] {
  const groups: TrialResult[][] = [];
  for (const trial of tried.toSorted((a, b) => a.stage.users - b.stage.users)) {
    const last = groups.at(-1);
    const first = last?.[0]?.stage.users ?? 0;
    if (last !== undefined && trial.stage.users <= first * NEAR) last.push(trial);
    else groups.push([trial]);
  }
  return groups.map((group) => ({
    users: Math.round(middle(group.map(({ stage }) => stage.users))),
    latency: middle(group.map(({ stage }) => (stage.isCutShort ? Infinity : stage.latency))),
    served: middle(group.map(({ stage }) => stage.served)),
  }));
}

function middle(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor((values.length - 1) / 2)] ?? 0;
}
