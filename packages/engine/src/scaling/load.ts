/** Load samples, and the number of instances that a load needs. Pure. */
import { defined } from '@holdfast/base';
import type { Service } from '@holdfast/spec';

/** The load of one instance. Metrics that are unknown or not needed are absent. */
export interface InstanceLoad {
  /** The CPU time since it started, in ms. */
  readonly cpu?: number;
  /** The number of requests since it was added to the router. */
  readonly requests?: number;
  /** The number of users whose sessions it holds now. */
  readonly sessions?: number;
}

export interface LoadSample {
  /** The time in ms on a monotonic clock. */
  readonly at: number;
  /** The load of each ready instance, by run id. */
  readonly instances: ReadonlyMap<string, InstanceLoad>;
  /** The number of CPUs that all instances share. More instances than that would get no more CPU. */
  readonly cpus?: number;
}

/** A recommended instance count, and a description of the reason. */
export interface ScaleRecommendation {
  readonly count: number;
  readonly reason: string;
}

/** A utilization within this fraction of the target causes no change. */
const TOLERANCE = 0.1;
/** The CPU time of one fully used CPU, in ms per second. */
const ONE_CPU = 1000;

interface Measured {
  readonly limit: keyof InstanceLoad;
  /** The sum over all instances. For a counter, it is the rate per second. */
  readonly total: number;
  /** The target for one instance. */
  readonly each: number;
}

/** Two successive samples, and the instances to measure between them. */
export interface SamplePair {
  readonly before: LoadSample | undefined;
  readonly now: LoadSample;
  /** The instances' run ids. */
  readonly ids: readonly string[];
}

/** Returns whether a service scales by a metric that Holdfast itself can measure. */
export function isAutoscaled({ instances: { cpu, requests, sessions } }: Service): boolean {
  return (cpu ?? requests ?? sessions) !== undefined;
}

/** Returns whether a service scales by sessions or requests, which a HorizontalPodAutoscaler cannot do. */
export function scalesByTraffic({ instances: { sessions, requests } }: Service): boolean {
  return (sessions ?? requests) !== undefined;
}

/** Returns the recommendation for this load, or undefined if there is no data yet. */
export function recommendCount({ instances }: Service, looks: SamplePair): ScaleRecommendation | undefined {
  const { cpu, requests, sessions } = instances;
  const targets = defined({ cpu: cpu && (cpu / 100) * ONE_CPU, requests, sessions });
  const advices = Object.entries(targets).flatMap(([name, each]) => {
    const limit = name as keyof InstanceLoad;
    const amounts = looks.ids.flatMap((id) => amountOf(id, limit, looks) ?? []);
    if (amounts.length === 0) return [];
    const total = amounts.reduce((sum, one) => sum + one);
    return [recommendationOf({ limit, each, total }, amounts.length, looks.now.cpus)];
  });
  return advices.toSorted((a, b) => b.count - a.count)[0];
}

/**
 * Sessions need only one sample. A rate needs an instance that was ready in both, because startup alone can use a whole
 * CPU.
 */
function amountOf(id: string, limit: keyof InstanceLoad, { before, now }: SamplePair): number | undefined {
  const end = now.instances.get(id)?.[limit];
  if (limit === 'sessions' || end === undefined) return end;
  const first = before?.instances.get(id);
  if (before === undefined || first === undefined) return undefined;
  // A restarted router counts from 0 again.
  return Math.max(0, end - (first[limit] ?? 0)) / ((now.at - before.at) / 1000);
}

function recommendationOf(
  { limit, total, each }: Measured,
  instances: number,
  cpus = Infinity,
): ScaleRecommendation {
  const use = total / (each * instances);
  const count = Math.abs(use - 1) <= TOLERANCE ? instances : Math.ceil(total / each);
  const most = limit === 'cpu' ? Math.max(instances, cpus) : Infinity;
  const reason = `${IN_WORDS[limit](total)}, and the target for each is ${IN_WORDS[limit](each)}`;
  return { count: Math.min(count, most), reason };
}

const IN_WORDS: Readonly<Record<keyof InstanceLoad, (amount: number) => string>> = {
  cpu: (ms) => `${(ms / ONE_CPU).toFixed(2)} CPUs`,
  requests: (number) => `${number < 10 ? Number(number.toFixed(1)) : Math.round(number)} requests a second`,
  sessions: (number) => `${number} sessions`,
};

/** Returns whether a service scales by sessions that only the router can count, from its stick table. */
export function scalesByStickySessions({ instances, stateful }: Service): boolean {
  return instances.sessions !== undefined && stateful?.handoff === false;
}
