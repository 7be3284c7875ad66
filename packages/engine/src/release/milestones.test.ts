import assert from 'node:assert/strict';
import { test } from 'node:test';
import { afterSighting, fullPatience } from '@holdfast/base/liveness';
import { HEALTHY, PRIMARY, REPLICA, service } from '../../test/statuses.ts';
import type { Status } from '../platform/status.ts';
import { sightingOf } from './milestones.ts';

/** Returns for each status after the first whether it makes the limit begin again. */
function progress(...changes: readonly Partial<Status>[]): boolean[] {
  let patience = fullPatience(0);
  const all = changes.map((change, index) => {
    patience = afterSighting(patience, sightingOf({ ...HEALTHY, ...change }), (index + 1) * 1_000);
    return patience.used === 0;
  });
  return all.slice(1);
}

test('each server and each instance that becomes ready is progress', () => {
  const database = (state: string): Partial<Status> => ({
    database: { ...HEALTHY.database, members: [PRIMARY, { ...REPLICA, state }] },
  });
  assert.deepEqual(progress(database('starting'), database('starting'), database('ready')), [false, true]);
  const starting = { state: 'starting' };
  const web = [service('web', starting, starting), service('web', {}, starting), service('web', {}, {})];
  assert.deepEqual(progress(...web.map((one) => ({ services: [one] }))), [true, true]);
});

test('a pod that is replaced by another one that does not start is no progress', () => {
  const pods = ['a', 'b', 'c'].map((id) => ({ services: [service('web', { id, state: 'starting' })] }));
  assert.deepEqual(progress(...pods), [false, false]);
});

test('a migration progresses with its statements and rows, and not with its attempts or its time', () => {
  const reasons = [
    'V1__a.sql:1: statement 1 of 2',
    'V1__a.sql:1: blocked (a lock), attempt 2',
    'V1__a.sql:4: statement 2 of 2',
    'V1__a.sql:4: 100 of about 900 rows, about 9 s left',
    'V1__a.sql:4: 100 of about 900 rows, about 20 s left',
    'V1__a.sql:4: 200 of about 900 rows',
    'the command has run for 12 s',
  ];
  assert.deepEqual(progress(...reasons.map((reason) => ({ waiting: [{ part: 'migrations', reason }] }))), [
    false,
    true,
    true,
    false,
    true,
    false,
  ]);
});

test('only migrations and a starting database may compute for any time', () => {
  const grows = (change: Partial<Status>): unknown => sightingOf({ ...HEALTHY, ...change }).growsWithData;
  assert.equal(grows({ migrations: { state: 'running', applied: 0, pending: 1 } }), true);
  assert.equal(grows({ database: { topology: 'single', state: 'starting' } }), true);
  assert.equal(grows({ services: [service('web', { state: 'starting' })] }), false);
});
