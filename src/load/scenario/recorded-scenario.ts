/** A scenario of requests that were recorded. Pure. */
import { leftOutText, type RecordingSummary } from './left-out.ts';
import { requestName } from './request-name.ts';
import { sampledSteps } from './sampled-steps.ts';
import type { Scenario, Step, UserRequest } from './scenario.ts';

export type RecordedRequest = Omit<UserRequest, 'keep'> & Partial<Pick<UserRequest, 'keep'>>;

export interface Recording {
  /** What each user sends once. */
  readonly start: readonly RecordedRequest[];
  /** What users send again and again, as often as it was recorded. */
  readonly steps: readonly RecordedRequest[];
  /** What each user sends at the end. */
  readonly end?: readonly RecordedRequest[];
  /** How it was understood, for people. */
  readonly note: string;
  readonly summary: RecordingSummary;
  /** Between two requests of a user, on average, if that is known; ms. */
  readonly think?: number;
}

const TARGET = { within: 200, share: 99, errors: 1 };
const USERS = { count: 100_000, data: {}, choices: {}, add: [], remove: [] };
const THINK = 5_000;
/** So many stand for all: a scenario has to fit into a Secret of a cluster. */
const MOST_STEPS = 100;

/** @param source as reports name it */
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
