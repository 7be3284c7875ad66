/** Summarises the latency of correct responses before a fault, during it, and after the recovery. Pure. */
import type { RequestRecord } from '../load/request-record.ts';
import type { FaultTimeline } from './judge.ts';

/** Latencies in ms from each request's scheduled time. */
export interface Latency {
  readonly median: number;
  readonly p99: number;
  readonly longest: number;
}

export interface Latencies {
  readonly before?: Latency;
  readonly during?: Latency;
  readonly after?: Latency;
}

export function latencies(requests: readonly RequestRecord[], { began, back }: FaultTimeline): Latencies {
  const right = requests.filter(({ problem }) => problem === undefined);
  const parts = Map.groupBy(right, ({ due, answered }) =>
    answered < began ? 'before' : due <= back ? 'during' : 'after',
  );
  return Object.fromEntries([...parts].map(([part, of]) => [part, latencyOf(of)]));
}

function latencyOf(requests: readonly RequestRecord[]): Latency {
  const waits = requests.map(({ due, answered }) => answered - due).toSorted((a, b) => a - b);
  const at = (share: number): number => Math.round(waits[Math.ceil(share * waits.length) - 1] ?? 0);
  return { median: at(0.5), p99: at(0.99), longest: at(1) };
}
