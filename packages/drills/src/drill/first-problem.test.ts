import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { problemsOf, type AppStatus } from '@holdfast/engine/status';
import { anyStatus, HEALTHY, OUTAGE, service } from '@holdfast/engine/testing/statuses';
import { judgeFirstProblem, watchFirstProblem, judgeWithoutController } from './first-problem.ts';

const NAMED = { named: 'database: no primary has been elected yet' };

test('a drill fails if a symptom, a warning or nothing comes first', () => {
  const problems = problemsOf(OUTAGE);
  const symptoms = problemsOf({ ...OUTAGE, database: HEALTHY.database });
  assert.deepEqual(judgeFirstProblem(OUTAGE, ['database']), NAMED);
  for (const broken of [[...symptoms, ...problems], problems.toReversed(), []])
    assert.match(
      judgeFirstProblem(OUTAGE, ['database'], broken).wrong ?? '',
      /instead of the fault in database/,
    );
  const killed = {
    ...HEALTHY,
    services: [service('web', {}, { state: 'dead', problem: 'killed by SIGKILL' })],
  };
  const waits = problemsOf({ ...HEALTHY, waiting: [{ part: 'router', reason: 'being updated' }] });
  assert.match(judgeFirstProblem(killed, ['web'], waits).wrong ?? '', /began with "router: being updated"/);
});

test('no mix of states that a sample may catch fails a drill', async () => {
  await fc.assert(
    fc.property(anyStatus, fc.constantFrom('database', 'ledger', 'web'), (status, victim) => {
      assert.equal(judgeFirstProblem(status, [victim]).wrong, undefined);
    }),
    { seed: 55, numRuns: 5_000 },
  );
});

test('one sample with the fault is enough, and none is no failure', async () => {
  const watch = (...samples: (AppStatus | undefined)[]): Promise<unknown> => {
    const over = new AbortController();
    const status = async (): Promise<AppStatus> => {
      if (samples.length === 1) over.abort();
      return samples.shift() ?? Promise.reject(new Error('no controller'));
    };
    return watchFirstProblem({ pace: 0, status }, ['database'], over.signal);
  };
  assert.deepEqual(await watch(undefined, OUTAGE, HEALTHY), NAMED);
  assert.deepEqual(await watch(HEALTHY), {});
});

test('without a controller, neither an old status nor a bare connection error passes', async () => {
  assert.match((await judgeWithoutController(Promise.resolve(HEALTHY))).wrong ?? '', /is ready", instead of/);
  const refused = await judgeWithoutController(Promise.reject(new Error('ECONNREFUSED')));
  assert.match(refused.wrong ?? '', /began with "ECONNREFUSED"/);
});
