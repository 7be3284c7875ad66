import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Status } from '@holdfast/engine/status';
import { whatWasLost } from './what-moved.ts';

function status(epoch: number, lostAt?: number): Status {
  const lost = lostAt === undefined ? {} : { lost: { epoch: lostAt, at: 0, reason: 'died', slots: 16_384 } };
  return {
    name: 'shop',
    url: null,
    state: 'ready',
    services: [{ name: 'login', stateful: true, wanted: 2, ready: 2, instances: [], epoch, ...lost }],
    database: { topology: 'none', state: 'none' },
    migrations: { state: 'none', applied: 0, pending: 0 },
    router: { state: 'ready' },
    waiting: [],
  };
}

test('session losses that the application reports during a drill are caught, and earlier ones are not', () => {
  assert.deepEqual(whatWasLost(status(4), status(7, 5)), [
    'login: the sessions of 25 % of its users, which had no replica',
  ]);
  assert.deepEqual(whatWasLost(status(4, 4), status(7, 4)), []);
  assert.deepEqual(whatWasLost(status(4), status(7)), []);
});
