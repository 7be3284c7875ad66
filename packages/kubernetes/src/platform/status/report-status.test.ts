import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KubeClient } from '@holdfast/kube';
import type { AppObject } from '../observe/kinds.ts';
import { reportStatus, type NewCondition, type NewStatus } from './report-status.ts';

const NOW = Date.parse('2026-01-01T10:00:00.789Z');
const LATER = NOW + 60_000;
const READY: NewCondition = { type: 'Ready', status: 'True', reason: 'Ready', message: 'all is well' };
const STATUS: NewStatus = {
  conditions: [READY],
  detail: { state: 'ready', services: [{ name: 'login', epoch: 7 }] },
};

/** Returns the App after these status reports, and the number of writes. */
async function reported(
  reports: readonly [NewStatus, number][],
  generation = 1,
): Promise<{ app: AppObject; writes: number }> {
  let app: AppObject = {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'App',
    metadata: { name: 'shop', namespace: 'team', generation, resourceVersion: '5' },
    spec: { name: 'shop', services: {} },
  };
  let writes = 0;
  const client = {
    replaceStatus: (next: AppObject) => {
      assert.equal(next.metadata.resourceVersion, app.metadata.resourceVersion, 'the precondition is sent');
      writes += 1;
      app = next;
      return Promise.resolve(next);
    },
  };
  for (const [status, now] of reports) {
    const before = writes;
    const wrote = await reportStatus(client as unknown as KubeClient, app, status, now);
    assert.equal(wrote, writes > before);
  }
  return { app, writes };
}

function conditionsIn({ status }: AppObject): readonly Record<string, string>[] {
  return (status?.['conditions'] ?? []) as readonly Record<string, string>[];
}

test('an unchanged status is not written again', async () => {
  const { app, writes } = await reported([
    [STATUS, NOW],
    [STATUS, LATER],
    [structuredClone(STATUS), LATER],
  ]);
  assert.equal(writes, 1);
  assert.equal(app.status?.['observedGeneration'], 1);
});

test('every change is written: a changed value, or a removed condition or entry', async () => {
  const other: NewCondition = { ...READY, type: 'Stalled', status: 'False' };
  const changes: NewStatus[] = [
    { ...STATUS, detail: { ...STATUS.detail, state: 'changing' } },
    { ...STATUS, detail: { services: [] } },
    { ...STATUS, conditions: [{ ...READY, message: 'other words' }] },
    { ...STATUS, conditions: [READY, other] },
  ];
  for (const change of changes) {
    assert.equal(
      (
        await reported([
          [STATUS, NOW],
          [change, LATER],
        ])
      ).writes,
      2,
    );
    assert.equal(
      (
        await reported([
          [change, NOW],
          [STATUS, LATER],
        ])
      ).writes,
      2,
    );
  }
});

test('the time of a condition is that of its last change of status, in whole seconds', async () => {
  const reworded = { ...STATUS, conditions: [{ ...READY, message: 'other words' }] };
  const kept = await reported([
    [STATUS, NOW],
    [reworded, LATER],
  ]);
  assert.equal(conditionsIn(kept.app)[0]?.['lastTransitionTime'], '2026-01-01T10:00:00Z');
  const turned = { ...STATUS, conditions: [{ ...READY, status: 'False' as const }] };
  const changed = await reported([
    [STATUS, NOW],
    [turned, LATER],
  ]);
  assert.equal(conditionsIn(changed.app)[0]?.['lastTransitionTime'], '2026-01-01T10:01:00Z');
});

test('an owner table’s epoch stays in the status while the table is lost', async () => {
  const lost = { ...STATUS, detail: { services: [{ name: 'login' }] } };
  const nothing = { ...STATUS, detail: {} };
  const epochs = ({ status }: AppObject): unknown => status?.['services'];
  for (const reports of [[lost], [nothing], [lost, nothing, lost]]) {
    const { app } = await reported([
      [STATUS, NOW],
      ...reports.map((report): [NewStatus, number] => [report, LATER]),
    ]);
    assert.deepEqual(epochs(app), [{ name: 'login', epoch: 7 }]);
  }
  const next = { ...STATUS, detail: { services: [{ name: 'login', epoch: 8 }] } };
  assert.deepEqual(
    epochs(
      (
        await reported([
          [STATUS, NOW],
          [next, LATER],
        ])
      ).app,
    ),
    [{ name: 'login', epoch: 8 }],
  );
});

test('counters that change with every session write are only written along with another change', async () => {
  const lag = (pending: number, alone: number): NewStatus => ({
    ...STATUS,
    detail: { state: 'ready', services: [{ name: 'login', epoch: 7, copies: { pending, alone } }] },
  });
  const copies = async (...all: NewStatus[]) => {
    const { app, writes } = await reported(all.map((status) => [status, NOW]));
    const services = (app.status?.['services'] ?? []) as readonly { copies: object }[];
    return { writes, copies: services[0]?.copies };
  };
  assert.deepEqual(await copies(lag(1, 0), lag(9, 0)), { writes: 1, copies: { pending: 1, alone: 0 } });
  assert.deepEqual(await copies(lag(1, 0), lag(9, 5)), { writes: 2, copies: { pending: 9, alone: 5 } });
});

test('session counts are written when they change by more than a fifth, or along with another change', async () => {
  const users = (sessions: number, state = 'ready'): NewStatus => ({
    ...STATUS,
    detail: { state, services: [{ name: 'login', epoch: 7, instances: [{ id: 'login-1', sessions }] }] },
  });
  const written = async (...all: NewStatus[]): Promise<number> =>
    (await reported(all.map((status) => [status, NOW]))).writes;
  assert.equal(await written(users(100), users(110), users(90), users(120)), 1);
  assert.equal(await written(users(100), users(121), users(110), users(96)), 3);
  assert.equal(await written(users(0), users(1)), 2);
  const { app } = await reported([
    [users(100), NOW],
    [users(110, 'changing'), NOW],
  ]);
  assert.match(JSON.stringify(app.status), /"sessions":110/);
});

test('the migration counts stay after the Job’s pod is gone, and are omitted if they are unknown', async () => {
  const counted = (applied: number, state = 'applied'): NewStatus => ({
    ...STATUS,
    detail: { ...STATUS.detail, migrations: { state, applied, pending: 0 } },
  });
  const shown = async (...states: readonly NewStatus[]): Promise<unknown> =>
    (await reported(states.map((state, index) => [state, NOW + index]))).app.status?.['migrations'];
  assert.deepEqual(await shown(counted(0)), { state: 'applied' });
  assert.deepEqual(await shown(counted(6), counted(0)), { state: 'applied', applied: 6, pending: 0 });
  assert.deepEqual(await shown(counted(6), counted(0, 'running')), {
    state: 'running',
    applied: 0,
    pending: 0,
  });
});
