import assert from 'node:assert/strict';
import { test } from 'node:test';
import { problemsOf, type AppStatus } from '@holdfast/engine/status';
import { HEALTHY, OUTAGE, service } from '@holdfast/engine/testing/statuses';
import { overallState, withFoldedWaits } from './summary.ts';

test('the header calls an outage one, and an application without working backups not ready', () => {
  const statuses: AppStatus[] = [
    HEALTHY,
    { ...OUTAGE, state: 'changing' },
    { ...HEALTHY, backup: { state: 'failed', to: 's3' } },
    { ...HEALTHY, waiting: [{ part: 'controller', reason: 'it does not run' }] },
  ];
  assert.deepEqual(
    statuses.map((status) => overallState({ status, problems: problemsOf(status) })),
    ['ready', 'outage', 'degraded', 'unknown'],
  );
});

test('what a service and its instances wait for is one entry', () => {
  const waiting = ['web', 'web-1', 'cart', 'web-2'].map((part) => ({ part, reason: 'starting' }));
  const problems = problemsOf({
    ...HEALTHY,
    services: [service('web', {}, {}), service('cart', {})],
    waiting,
  });
  assert.deepEqual(
    withFoldedWaits(problems).map(({ part, symptoms }) => [part, ...symptoms.map((one) => one.part)]),
    [['web', 'web-1', 'web-2'], ['cart']],
  );
});
