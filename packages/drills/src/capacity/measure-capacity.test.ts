import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StageResult } from '../load/load.ts';
import type { StagePlan } from '../load/messages.ts';
import { parseScenario } from '../load/scenario/parse-scenario.ts';
import { measureCapacity, type Measurement, type MeasurementSetup } from './measure-capacity.ts';

const scenario = parseScenario('users: { count: 20000, think: 5s }\nsteps: [{ path: / }]', 'test');

/** @param failing the share of requests that fail, whatever the load; of few requests none may be among them */
function stageOf({ users, measure }: StagePlan, capacity: number, failing: number): StageResult {
  const due = Math.floor((users * measure) / scenario.users.think);
  const failed = Math.floor(due * failing);
  return {
    users,
    offered: (1000 * due) / measure,
    served: (1000 * (due - failed)) / measure,
    errors: due === 0 ? 0 : (100 * failed) / due,
    failures: failed === 0 ? {} : { 'GET /typo: 404': failed },
    latency: users > capacity && due > 0 ? 900 : 5,
    median: 1,
    isCutShort: false,
    load: { processes: 1, cpu: 0.1, busiest: 0.1, delay: 1 },
    histogram: '',
  };
}

function measured(
  capacity: number,
  failing: number,
  more: Partial<MeasurementSetup> = {},
): Promise<Measurement> {
  return measureCapacity({
    scenario,
    duration: 60_000,
    now: () => 0,
    startUsers: () => Promise.resolve([]),
    tryStage: (plan) => Promise.resolve({ stage: stageOf(plan, capacity, failing) }),
    progress: () => undefined,
    signal: new AbortController().signal,
    ...more,
  });
}

test('the number of users that are served is found', async () => {
  const { low, high, isAtLeast } = await measured(4_500, 0);
  assert.ok(low <= 4_500 && 4_500 <= high && high < 1.2 * low && !isAtLeast, `${low} to ${high}`);
});

test('users so few that they send nothing do not count as served', async () => {
  assert.equal((await measured(0, 0)).users, 0);
});

test('a step that fails at any load serves nobody, although few requests may miss it', async () => {
  for (const failing of [1, 0.1]) {
    const { users, limit } = await measured(4_500, failing);
    assert.deepEqual([users, limit], [0, { kind: 'errors', failure: 'GET /typo: 404' }]);
  }
});

test('one failed login during the search does not prevent a result', async () => {
  const problems = [['POST /login: no answer']];
  const startUsers = (users: number): Promise<string[]> =>
    Promise.resolve((users > 3_000 && problems.pop()) || []);
  assert.deepEqual(await measured(4_500, 0, { startUsers }), await measured(4_500, 0));
});

test('when no more users can start, those that have are the result, and the reason is the limit', async () => {
  const startUsers = (users: number): Promise<string[]> =>
    Promise.resolve(users > 3_000 ? ['POST /login: 507'] : []);
  const { users, isAtLeast, limit } = await measured(4_500, 0, { startUsers });
  assert.deepEqual([users, isAtLeast, limit], [2_000, true, { kind: 'errors', failure: 'POST /login: 507' }]);
});

test('when the first users can’t start nothing is measured', async () => {
  const startUsers = (): Promise<string[]> => Promise.resolve(['POST /login: 401']);
  await assert.rejects(measured(4_500, 0, { startUsers }), /users can't start.*\n {2}POST \/login: 401/);
});

test('one request that fails among those of a few users does not mean that nobody is served', async () => {
  const failing = [1];
  const { users } = await measured(4_500, 0, {
    scenario: { ...scenario, users: { ...scenario.users, count: 10 } },
    tryStage: (plan) => Promise.resolve({ stage: stageOf(plan, 4_500, failing.pop() ?? 0) }),
  });
  assert.equal(users, 10);
});
