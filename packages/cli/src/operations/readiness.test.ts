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

test('a failed pull ends the wait only if no instance of that version has the image or may get it', () => {
  const denied = { state: 'starting', failed: true, problem: 'web: ErrImagePull: 401 Unauthorized' };
  const isOver = (...instances: Parameters<typeof service>[1][]): boolean =>
    isDecided({ ...HEALTHY, state: 'failing', services: [service('web', ...instances)] });
  assert.equal(isOver(denied, {}), false);
  assert.equal(isOver(denied, { state: 'starting' }), false);
  assert.equal(isOver(denied, denied), true);
  assert.equal(isOver(denied, { outdated: true }), true);
  assert.equal(isOver({ ...denied, problem: 'web: CrashLoopBackOff: exit code 1' }, {}), true);
});
