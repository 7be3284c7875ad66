import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BARE_STATUS } from '@holdfast/engine/testing/sample-observations';
import type { AppObject, Condition } from '../platform/observe/kinds.ts';
import { statusOfApp, withPendingOverrides } from './app-status.ts';

interface Seen {
  readonly generation?: number;
  readonly observed?: number;
  readonly conditions?: readonly Condition[];
  readonly detail?: Readonly<Record<string, unknown>>;
}

const READY: readonly Condition[] = [{ type: 'Ready', status: 'True', message: 'as wanted' }];
const ROLLED_BACK: readonly Condition[] = [
  { type: 'Ready', status: 'False', reason: 'RolledBack', message: 'web is not ready' },
  { type: 'Stalled', status: 'True', message: 'web is not ready', lastTransitionTime: 't1' },
];

function app({ generation = 1, observed = 1, conditions = READY, detail = {} }: Seen = {}): AppObject {
  const instances = [
    { id: 'web-a', state: 'ready', address: 'a:1', incarnation: 'a/0', since: 0, failures: 0, failed: false },
    { id: 'web-b', state: 'ready', address: 'b:1', incarnation: 'b/0', since: 0, failures: 0, failed: false },
  ];
  return {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'App',
    metadata: { name: 'shop', generation },
    spec: { name: 'shop', services: {} },
    status: {
      observedGeneration: observed,
      conditions,
      ...BARE_STATUS,
      url: 'http://shop',
      services: [{ name: 'web', stateful: false, wanted: 2, ready: 2, instances }],
      ...detail,
    },
  };
}

test('a ready App has the same status as on a machine', () => {
  const { state, url, services, problem } = statusOfApp(app());
  assert.deepEqual([state, url, problem], ['ready', 'http://shop', undefined]);
  assert.equal(services[0]?.instances[0]?.pid, null);
  assert.ok(!('conditions' in statusOfApp(app())));
});

test('until the controller has seen a change, the App is changing', () => {
  const status = statusOfApp(app({ generation: 2 }));
  assert.equal(status.state, 'changing');
  assert.match(status.waiting[0]?.reason ?? '', /has not observed/);
});

test('an App without a status is shown too', () => {
  const { status: _, ...fresh } = app();
  assert.equal(statusOfApp(fresh).state, 'changing');
  for (const object of [fresh, { ...fresh, status: { observedGeneration: 0 } }])
    assert.match(statusOfApp(object).waiting[0]?.reason ?? '', /no controller/);
});

test('a rolled-back release counts as a failure of the whole application, although everything active is ready', () => {
  const status = statusOfApp(app({ conditions: ROLLED_BACK }));
  assert.deepEqual([status.state, status.problem], ['failing', 'web is not ready']);
});

test('a requested instance count is awaited until the status shows it', () => {
  const object = app();
  const asked = { counts: { web: 3 } };
  assert.equal(withPendingOverrides(statusOfApp(object), object, asked).state, 'changing');
  const heard = app({ detail: { services: [{ name: 'web', wanted: 3, ready: 3, instances: [] }] } });
  assert.equal(withPendingOverrides(statusOfApp(heard), heard, asked).state, 'ready');
});

test('a restart is complete when the old instances are gone', () => {
  const object = app();
  const replaced = (ids: readonly string[]): string =>
    withPendingOverrides(statusOfApp(object), object, { replaced: { web: ids } }).state;
  assert.equal(replaced(['b', 'c']), 'changing');
  assert.equal(replaced(['c']), 'ready');
  assert.equal(replaced(['web-b']), 'ready', 'a new pod may have the same name');
});

test('an earlier migration failure is not mistaken for a new one', () => {
  const held = { migrations: { state: 'held', applied: 0, pending: 1, problem: 'bad' } };
  const before = app({ conditions: ROLLED_BACK, detail: held });
  const status = withPendingOverrides(statusOfApp(before), before, { heldSince: 't1' });
  assert.deepEqual(
    [status.state, status.problem, status.migrations.problem],
    ['changing', undefined, undefined],
  );
  const again = ROLLED_BACK.map((condition) => ({ ...condition, lastTransitionTime: 't2' }));
  const after = app({ conditions: again, detail: held });
  assert.equal(withPendingOverrides(statusOfApp(after), after, { heldSince: 't1' }).state, 'failing');
});
