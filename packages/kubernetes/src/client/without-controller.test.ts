import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { AppStatus } from '@holdfast/engine/status';
import { HEALTHY } from '@holdfast/engine/testing/statuses';
import type { Pod } from '../platform/observe/kinds.ts';
import { BARE_STATUS, readyInstance } from '@holdfast/engine/testing/sample-observations';
import { withoutController } from './without-controller.ts';

const instances = ['a', 'b', 'c'].map((id) => readyInstance(id));
const SEEN: AppStatus = {
  ...BARE_STATUS,
  url: 'http://shop',
  services: [{ name: 'web', stateful: false, wanted: 3, ready: 3, instances }],
  database: { topology: 'single', state: 'ready' },
  migrations: { state: 'applied', applied: 1, pending: 0 },
};

function pod(name: string, part: string, ready: boolean): Pod {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, labels: { 'app.kubernetes.io/name': part, 'holdfast.dev/service': part } },
    spec: {},
    status: { podIP: '10.0.0.9', conditions: [{ type: 'Ready', status: ready ? 'True' : 'False' }] },
  };
}

test('without a controller nothing unready is reported as ready', () => {
  const pods = [
    pod('a', 'web', true),
    pod('b', 'web', false),
    pod('new', 'web', true),
    pod('r', 'router', true),
  ];
  const { state, services, database, router, waiting } = withoutController(SEEN, pods);
  assert.equal(state, 'changing');
  assert.deepEqual([database.state, router.state], ['unknown', 'ready']);
  assert.match(waiting[0]?.reason ?? '', /nothing reconciles this application/);
  const [web = assert.fail()] = services;
  assert.equal(web.ready, 2);
  assert.deepEqual(
    web.instances.map(({ id, state: how, address }) => [id, how, address]),
    [
      ['a', 'ready', 'a:8080'],
      ['b', 'unready', 'b:8080'],
      ['new', 'ready', '10.0.0.9:8080'],
    ],
  );
});

test('without a controller the ledger is ready only while one of its pods is', () => {
  const stateWith = (isReady: boolean): string | undefined =>
    withoutController({ ...SEEN, ledger: { state: 'ready' } }, [pod('l', 'ledger', isReady)]).ledger?.state;
  assert.deepEqual([stateWith(true), stateWith(false)], ['ready', 'unknown']);
});

test('without a controller a ready replica does not make the primary ready', () => {
  const { state, members = [] } = withoutController(HEALTHY, [pod('db-1', 'database', true)]).database;
  assert.deepEqual([state, ...members.map((member) => member.state)], ['unknown', 'unknown', 'ready']);
});
