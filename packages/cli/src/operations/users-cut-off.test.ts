import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { InstanceStatus, Status } from '@holdfast/engine/status';
import { usersCutOff } from './users-cut-off.ts';

function status(state: string | undefined, pinned: number, handsOver = false): Status {
  const about = { pid: 1, address: 'a:1', incarnation: 'x', since: 0, failures: 0, failed: false };
  const instances: InstanceStatus[] =
    state === undefined ? [] : [{ id: 'shop-2', state, ...about, pinned, leaveBy: 1_000 }];
  const copies = { alone: 0, incomplete: 0, pending: 0, silent: [] };
  const service = { name: 'shop', stateful: true, wanted: 1, ready: 1, instances };
  return {
    name: 'app',
    url: null,
    state: 'changing',
    services: [handsOver ? { ...service, copies } : service],
    database: { topology: 'none', state: 'none' },
    migrations: { state: 'none', applied: 0, pending: 0 },
    router: { state: 'ready' },
    waiting: [],
  };
}

test('users are disconnected only when the drain time is over', () => {
  const leaving = status('leaving', 6);
  for (const after of [status('stopping', 6), status(undefined, 0)])
    assert.deepEqual([...usersCutOff(leaving, after, 1_001)], [['shop-2', 6]]);
  const nobody = [
    usersCutOff(undefined, leaving, 1_001),
    usersCutOff(leaving, leaving, 1_001),
    usersCutOff(leaving, status('ready', 6), 900),
    usersCutOff(status('leaving', 0), status('stopping', 0), 1_001),
    usersCutOff(status('leaving', 6, true), status('stopping', 6, true), 1_001),
  ];
  for (const found of nobody) assert.equal(found.size, 0);
});
