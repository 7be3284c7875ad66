import assert from 'node:assert/strict';
import { test } from 'node:test';
import { equallyWeighted, type TableChange } from '@holdfast/router/tables';
import { steadyTable } from '@holdfast/router/testing';
import { parseApp } from '@holdfast/spec/parse';
import type { InstanceObservation } from '../platform/observation.ts';
import { sampleInstance, sampleObservation } from '../../test/sample-observations.ts';
import type { InstanceStatus, ServiceStatus } from '../platform/status.ts';
import { statusOf, withStickySessions } from './status.ts';

const app = parseApp(
  'name: shop\nservices:\n  login: { run: x, stateful: { key: { header: u } } }\nroutes: { /: login }\n',
  'holdfast.yaml',
);
const table = steadyTable(undefined, 'login', equallyWeighted(['login-1', 'login-2']));

function shown(
  instances: readonly InstanceObservation[],
  pins: number,
  of = { app, table },
): readonly InstanceStatus[] {
  return login(instances, pins, of)?.instances ?? [];
}

function login(
  instances: readonly InstanceObservation[],
  pins: number,
  of: {
    app: typeof app;
    table: typeof table;
    history?: readonly TableChange[];
    now?: number;
    pins?: Record<string, number>;
  },
): ServiceStatus | undefined {
  const server = { host: '127.0.0.1', port: 1, up: true, draining: false, requests: 0 };
  const servers = instances.map(({ id }) => ({ name: id, ...server, pins }));
  const observed = sampleObservation({
    now: of.now ?? 0,
    instances,
    router: { state: 'ready', since: 0, backends: { login: { epoch: 1, servers } } },
  });
  const latest = { app: of.app, templates: { login: 't' }, structure: 's' };
  const desired = { latest, active: latest, scale: {} };
  const tables = { login: of.table };
  const input = { desired, observed, phases: [], tables, history: () => of.history ?? [], atWork: false };
  return withStickySessions(statusOf(input), { login: of.pins ?? {} }).services[0];
}

test('a draining instance shows its remaining users and their deadline', () => {
  const [first, second] = shown(
    [sampleInstance('login-1'), sampleInstance('login-2', { state: 'leaving', leaveBy: 9 })],
    5,
  );
  assert.deepEqual([first?.pinned, first?.leaveBy], [undefined, undefined]);
  assert.deepEqual([second?.pinned, second?.leaveBy], [5, 9]);
  assert.ok(Math.abs((first?.share ?? 0) - 0.5) < 0.001);
});

test('with handoff, the instance itself reports its remaining sessions', () => {
  const counts = { frozenFor: 0, lacking: [], incomplete: 0, alone: 0, pending: 0, unreadable: 0 };
  const answer = { instance: 'login-2', incarnation: 'login-2-x', epoch: 1, sessions: 7, ...counts };
  const session = { isSilent: false, answer };
  const [, leaving] = shown(
    [sampleInstance('login-1'), sampleInstance('login-2', { state: 'leaving', session })],
    0,
  );
  assert.equal(leaving?.pinned, 7);
  const [first, second] = shown([sampleInstance('login-1', { session }), sampleInstance('login-2')], 0);
  assert.deepEqual([first?.sessions, second?.sessions, first?.pinned], [7, undefined, undefined]);
});

test('an instance that warms up shows how much of its share it has', () => {
  const slow = parseApp(
    'name: shop\nservices:\n  login: { run: x, stateful: { key: { header: u }, warmup: 1m } }\nroutes: { /: login }\n',
    'holdfast.yaml',
  );
  const before = steadyTable(undefined, 'login', equallyWeighted(['login-1']));
  const members = [
    { id: 'login-1', weight: 10 },
    { id: 'login-2', weight: 3 },
  ];
  const warming = { app: slow, table: steadyTable(before, 'login', members) };
  const instances = [sampleInstance('login-1'), sampleInstance('login-2')];
  assert.deepEqual(
    shown(instances, 0, warming).map(({ warm }) => warm),
    [undefined, 0.3],
  );
  assert.deepEqual(
    shown(instances, 0, { app, table: warming.table }).map(({ warm }) => warm),
    [undefined, undefined],
  );
});

test('the last loss of sessions is reported for a day', () => {
  const loss = { epoch: 3, at: 1_000, reason: 'login-1 has ended', lost: 9 };
  const history = [
    { epoch: 4, at: 2_000, reason: 'x', moved: 1, flows: [] },
    { ...loss, moved: 0, flows: [] },
  ];
  const lostAt = (now: number): unknown => login([], 0, { app, table, history, now })?.lost;
  assert.deepEqual(lostAt(5_000), { epoch: 3, at: 1_000, reason: 'login-1 has ended', slots: 9 });
  assert.equal(lostAt(25 * 3_600_000), undefined);
});

test("an instance's sticky users count as its sessions", () => {
  const instances = [sampleInstance('login-1'), sampleInstance('login-2')];
  const found = login(instances, 0, { app, table, pins: { 'login-1': 4 } })?.instances;
  assert.deepEqual(
    found?.map(({ sessions }) => sessions),
    [4, undefined],
  );
});

test('only an instance of another revision is outdated', () => {
  const instances = [sampleInstance('login-1', { template: 'old' }), sampleInstance('login-2')];
  assert.deepEqual(
    shown(instances, 0).map(({ outdated }) => outdated),
    [true, undefined],
  );
});
