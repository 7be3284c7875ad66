import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HEALTHY, service } from '@holdfast/engine/testing/statuses';
import { isDecided, readinessOfParts, readinessOfRelease } from './readiness.ts';

test('a release ticks a service only once the new instances have taken over', () => {
  const migrating = {
    ...HEALTHY,
    state: 'changing',
    services: [service('web', { outdated: true })],
  } as const;
  const replaced = {
    ...migrating,
    services: [service('web', { outdated: true, state: 'leaving' }, {})].map((one) => ({
      ...one,
      wanted: 1,
    })),
  };
  const ticks = [readinessOfRelease(migrating), readinessOfRelease(replaced), readinessOfParts(migrating)];
  assert.deepEqual(
    ticks.map((parts) => parts.find(({ name, done }) => name === 'web' && done)?.text),
    [undefined, 'web-2 host:1', 'web-1 host:1'],
  );
});

test('a rolled-back release is a final failure, although everything active is ready', () => {
  assert.ok(isDecided({ ...HEALTHY, state: 'failing', problem: 'web is not ready' }));
  assert.ok(!isDecided({ ...HEALTHY, state: 'changing' }));
});
