/** A scenario of requests that were recorded. Pure. */
import { defined } from '../../app/defined.ts';
import { requestName } from './request-name.ts';
import { sampledSteps } from './sampled-steps.ts';
import type { Headers, Scenario, Step, UserRequest } from './scenario.ts';
import { inHeader } from './template.ts';

export interface RecordedRequest {
  readonly method: string;
  /** With the query. */
  readonly path: string;
  readonly headers: readonly (readonly [name: string, value: string])[];
  readonly body?: string;
}

export interface Recording {
  /** What each user sends once. */
  readonly start: readonly RecordedRequest[];
  /** What users send again and again, as often as it was recorded. */
  readonly steps: readonly RecordedRequest[];
  /** What each user sends at the end. */
  readonly end?: readonly RecordedRequest[];
  /** How it was understood, for people. */
  readonly note?: string;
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
  const { start, steps, end = [], note, think = THINK } = recording;
  const counted = new Map<string, Step>();
  for (const request of steps) {
    const same = JSON.stringify([request.method, request.path, request.body]);
    const { weight = 0 } = counted.get(same) ?? {};
    const step = asked(request);
    counted.set(same, { ...step, name: requestName(step), weight: weight + 1 });
  }
  return {
    source,
    ...defined({ note }),
    target: TARGET,
    users: { ...USERS, think },
    headers: [],
    start: start.map(asked),
    steps: sampledSteps([...counted.values()], MOST_STEPS),
    end: end.map(asked),
  };
}

/** What was recorded is text, also where it looks like a place to fill in. */
function asked({ method, path, headers, body }: RecordedRequest): UserRequest {
  const texts: Headers = headers.map(([name, value]) => [name.toLowerCase(), [inHeader(value)]]);
  return { method, path: [path], headers: texts, ...(body === undefined ? {} : { body: [body] }), keep: {} };
}
