/** Builds a scenario from recorded requests. Pure. */
import { byCode } from '@holdfast/base/text';
import { leftOutText, type RecordingSummary } from './left-out.ts';
import { requestName } from './request-name.ts';
import type { Scenario, Step, UserRequest } from './scenario.ts';

export type RecordedRequest = Omit<UserRequest, 'keep'> & Partial<Pick<UserRequest, 'keep'>>;

export interface Recording {
  /** The requests that each user sends once at the start. */
  readonly start: readonly RecordedRequest[];
  /** The requests that users repeat, weighted by how often they were recorded. */
  readonly steps: readonly RecordedRequest[];
  /** The requests that each user sends at the end. */
  readonly end?: readonly RecordedRequest[];
  /** Explains to the user how the recording was interpreted. */
  readonly note: string;
  readonly summary: RecordingSummary;
  /** The average think time between two requests, if it is known, in ms. */
  readonly think?: number;
}

const TARGET = { within: 200, share: 99, errors: 1 };
const USERS = { count: 100_000, data: {}, choices: {}, add: [], remove: [] };
const THINK = 5_000;
/** A larger recording is sampled down to this many steps, because a scenario must fit into a Kubernetes Secret. */
const MOST_STEPS = 100;

/** @param source the recording's name for reports */
export function recordedScenario(recording: Recording, source: string): Scenario {
  const { start, steps, end = [], note, summary, think = THINK } = recording;
  const counted = new Map<string, Step>();
  for (const request of steps) {
    const same = JSON.stringify([request.method, request.path, request.body]);
    const { weight = 0 } = counted.get(same) ?? {};
    const step = asked(request);
    counted.set(same, { ...step, name: requestName(step), weight: weight + 1 });
  }
  const sampled = `A sample of ${MOST_STEPS} stands for the ${counted.size} different requests.`;
  return {
    source,
    note: [note, ...(counted.size > MOST_STEPS ? [sampled] : []), leftOutText(summary)].join('\n'),
    recording: summary,
    target: TARGET,
    users: { ...USERS, think },
    headers: [],
    start: start.map(asked),
    steps: sampledSteps([...counted.values()], MOST_STEPS),
    end: end.map(asked),
  };
}

function asked(request: RecordedRequest): UserRequest {
  return { keep: {}, ...request };
}

/**
 * Samples many steps down to a few, so that each kind of request keeps its share. Returns the steps, most frequent
 * first. A step with a share of at least 1 in `most` keeps its weight, and rarer ones are sampled.
 */
function sampledSteps(steps: readonly Step[], most: number): Step[] {
  const least = steps.length <= most ? 0 : weightOf(steps) / most;
  const frequent = steps.filter(({ weight }) => weight >= least);
  const rare = steps.filter(({ weight }) => weight < least);
  return [...frequent, ...sample(rare, most - frequent.length)].toSorted((a, b) => b.weight - a.weight);
}

/**
 * Uses systematic sampling at even intervals through the weights. Sorting by name puts similar pages next to each
 * other.
 */
function sample(steps: readonly Step[], count: number): Step[] {
  const distance = weightOf(steps) / count;
  const pointsUpTo = (weight: number): number => Math.round(weight / distance);
  let passed = 0;
  return steps.toSorted(byName).flatMap((step) => {
    const points = pointsUpTo(passed + step.weight) - pointsUpTo(passed);
    passed += step.weight;
    return points === 0 ? [] : [{ ...step, weight: points * distance }];
  });
}

function byName(one: Step, other: Step): number {
  return byCode(one.name, other.name);
}

function weightOf(steps: readonly Step[]): number {
  return steps.reduce((sum, { weight }) => sum + weight, 0);
}
