/** What is known of the load of instances, and how many of them it needs. Pure. */
import { defined } from '../base/defined.ts';
import type { Service } from '../app/model.ts';

/** Of one instance. What is not known, or not asked for, is left out. */
export interface InstanceLoad {
  /** Processor time since it started; ms. */
  readonly cpu?: number;
  /** Requests since the router knows it. */
  readonly requests?: number;
  /** Users whose sessions it has now. */
  readonly sessions?: number;
}

export interface LoadSample {
  /** ms of a clock that never goes back. */
  readonly at: number;
  /** By the incarnations of instances that are ready. */
  readonly instances: ReadonlyMap<string, InstanceLoad>;
  /** Of the machine that all instances share: more of them than that get no more of it. */
  readonly processors?: number;
}

/** So many instances the load needs, and why, for people. */
export interface Advice {
  readonly count: number;
  readonly reason: string;
}

/** A use that is off by less than this share of what is aimed at is as it should be. */
const TOLERANCE = 0.1;
/** ms of one processor in a second. */
const PROCESSOR = 1000;

interface Measured {
  readonly limit: keyof InstanceLoad;
  /** Of all instances together; for what is counted since their start, in a second. */
  readonly total: number;
  /** What one is to have. */
  readonly each: number;
}

/** A service's instances, and the two looks at them between which the load is taken. */
export interface Looks {
  readonly before: LoadSample | undefined;
  readonly now: LoadSample;
  /** Incarnations. */
  readonly ids: readonly string[];
}

/** Whether its number of instances follows the load where Holdfast itself counts that. */
export function followsLoad({ instances: { cpu, requests, sessions } }: Service): boolean {
  return (cpu ?? requests ?? sessions) !== undefined;
}

/** Whether it follows what no autoscaler of a cluster knows. */
export function followsUsers({ instances: { sessions, requests } }: Service): boolean {
  return (sessions ?? requests) !== undefined;
}

/** What the load asks for; undefined while there is nothing to go by. */
export function advise({ instances }: Service, looks: Looks): Advice | undefined {
  const { cpu, requests, sessions } = instances;
  const targets = defined({ cpu: cpu && (cpu / 100) * PROCESSOR, requests, sessions });
  const advices = Object.entries(targets).flatMap(([name, each]) => {
    const limit = name as keyof InstanceLoad;
    const amounts = looks.ids.flatMap((id) => amountOf(id, limit, looks) ?? []);
    if (amounts.length === 0) return [];
    const total = amounts.reduce((sum, one) => sum + one);
    return [adviceOf({ limit, each, total }, amounts.length, looks.now.processors)];
  });
  return advices.toSorted((a, b) => b.count - a.count)[0];
}

/** Sessions are known from one look. A rate needs an instance that was ready at both: to start takes a processor for itself. */
function amountOf(id: string, limit: keyof InstanceLoad, { before, now }: Looks): number | undefined {
  const end = now.instances.get(id)?.[limit];
  if (limit === 'sessions' || end === undefined) return end;
  const first = before?.instances.get(id);
  if (before === undefined || first === undefined) return undefined;
  // A router that has begun anew counts from 0.
  return Math.max(0, end - (first[limit] ?? 0)) / ((now.at - before.at) / 1000);
}

function adviceOf({ limit, total, each }: Measured, instances: number, processors = Infinity): Advice {
  const use = total / (each * instances);
  const count = Math.abs(use - 1) <= TOLERANCE ? instances : Math.ceil(total / each);
  const most = limit === 'cpu' ? Math.max(instances, processors) : Infinity;
  const reason = `${IN_WORDS[limit](total)}, and each is to have ${IN_WORDS[limit](each)}`;
  return { count: Math.min(count, most), reason };
}

const IN_WORDS: Readonly<Record<keyof InstanceLoad, (amount: number) => string>> = {
  cpu: (ms) => `${(ms / PROCESSOR).toFixed(2)} processors`,
  requests: (number) => `${number < 10 ? Number(number.toFixed(1)) : Math.round(number)} requests a second`,
  sessions: (number) => `${number} sessions`,
};

/** Whether the number of instances follows users that only the router can count, by their pins. */
export function followsPins({ instances, stateful }: Service): boolean {
  return instances.sessions !== undefined && stateful?.handoff === false;
}
