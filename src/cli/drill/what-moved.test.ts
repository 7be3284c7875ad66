import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { InstanceStatus, ServiceStatus, Status } from '../../controller/status.ts';
import { whatMoved, whatWasLost } from './what-moved.ts';

function instance(id: string, incarnation: string, share: number): InstanceStatus {
  const about = { state: 'ready', pid: 1, address: '', since: 0, failures: 0, failed: false };
  return { id, incarnation, share, ...about };
}

function status(service: Partial<ServiceStatus>): Status {
  const web = { name: 'web', stateful: true, wanted: 2, ready: 2, epoch: 3, instances: [], ...service };
  return {
    name: 'shop',
    url: null,
    state: 'ready',
    services: [web],
    database: { topology: 'none', state: 'none' },
    migrations: { state: 'none', applied: 0, pending: 0 },
    router: { state: 'ready' },
    waiting: [],
  };
}

test('what moved is told by instance, with the users that it has', () => {
  const before = status({ instances: [instance('web-1', 'a', 0.5), instance('web-2', 'b', 0.5)] });
  const after = status({ instances: [instance('web-1', 'c', 0.5), instance('web-3', 'd', 0.5)] });
  assert.deepEqual(whatMoved(before, before), []);
  assert.deepEqual(whatMoved(before, after), [
    'web-1 was replaced',
    'web-3 is new; it has 50 % of the users, after 0 %',
    'web-2 has ended',
  ]);
});

test('sessions that the application says are lost count when that is news', () => {
  const lost = { epoch: 3, at: 0, reason: '', slots: 16_384 };
  assert.deepEqual(whatWasLost(status({}), status({ epoch: 5, lost })), []);
  assert.match(
    String(whatWasLost(status({}), status({ epoch: 5, lost: { ...lost, epoch: 4 } }))),
    /25 % of its users/,
  );
});
