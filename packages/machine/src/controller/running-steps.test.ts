import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RunningSteps } from './running-steps.ts';

test('a step that finishes during an observation is not repeated because of that stale observation', async () => {
  const atWork = new RunningSteps({ failed: async () => undefined, ended: () => undefined });
  const step = Promise.withResolvers<void>();
  atWork.begin('login-1', () => step.promise);
  atWork.observe();
  assert.equal(atWork.mayBegin('login-1'), false);
  step.resolve();
  await atWork.rest();
  assert.deepEqual([atWork.mayBegin('login-1'), atWork.mayBegin('login-2')], [false, true]);
  atWork.observe();
  assert.equal(atWork.mayBegin('login-1'), true);
});
