import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { describeOmitted } from '@holdfast/backup/status';
import { volumeWarnings } from '@holdfast/mariadb-ha/status';
import {
  anyStatus,
  HEALTHY,
  OUTAGE,
  PRIMARY,
  REPLICA,
  service,
  TABLE_WARNINGS,
} from '../../../test/statuses.ts';
import { ledgerProblem } from '../../platform/primary-gap.ts';
import type { AppStatus } from '../control.ts';
import { problemsOf } from './find-problems.ts';

function outline(changes: Partial<AppStatus>): string[] {
  return problemsOf({ ...HEALTHY, ...changes }).map(({ severity, part, symptoms }) =>
    [`${severity} ${part}`, ...symptoms.map((one) => one.part)].join(' < '),
  );
}

test('a database outage is the first problem and a failure, and has its symptoms once each', () => {
  assert.deepEqual(outline({}), []);
  assert.deepEqual(outline(OUTAGE), [
    'failing database < web-1 < db-2 < worker-1 < web',
    ...TABLE_WARNINGS.map(() => 'warning db-1'),
  ]);
});

test('a silent node comes before everything that it may have caused', () => {
  assert.deepEqual(outline({ ...OUTAGE, silentNodes: ['b'] }), ['warning node b', ...outline(OUTAGE)]);
});

test('an outage does not take the blame for a missing image or an unreachable store', () => {
  const services = [service('web', {}, { state: 'starting', failed: true, problem: 'web: ErrImagePull' })];
  const database = { topology: 'single', state: 'unready' };
  const withBackup = (problem: string): string[] =>
    outline({ services, database, backup: { state: 'failed', to: 's3', problem } });
  assert.deepEqual(withBackup('s3 cannot be reached'), [
    'failing database',
    'failing web-2',
    'failing backup',
  ]);
  assert.deepEqual(withBackup('no primary of the database responds'), [
    'failing database < backup',
    'failing web-2',
  ]);
});

test('a database or a server that fails on a full volume leads with that volume', () => {
  const first = (state: string, free: number): string | undefined => {
    const warnings = volumeWarnings({ size: 1e9, used: 1e9 - free, free });
    const members = [
      { ...PRIMARY, state },
      { ...REPLICA, state: 'unready', warnings },
      { ...REPLICA, id: 'db-2' },
    ];
    return problemsOf({ ...HEALTHY, database: { ...HEALTHY.database, state, members } })[0]?.reason;
  };
  for (const state of ['unready', 'ready']) {
    assert.match(
      first(state, 4_096) ?? '',
      /^the volume of db-1 is full: free some space.*\nit does not pass its readiness check$/,
    );
    assert.equal(first(state, 1e8), 'it does not pass its readiness check');
  }
});

test('a switchover is no outage', () => {
  const problem = 'it is switching over to db-1';
  const database = {
    topology: 'replication',
    state: 'unready',
    switchingTo: 'db-1',
    problem,
    members: [REPLICA],
  };
  assert.deepEqual(outline({ database, waiting: [{ part: 'database', reason: problem }] }), [
    'waiting database',
  ]);
});

test('a ledger that reconnects after a switchover is no outage, unless that lasts', () => {
  const after = (ms: number): string[] =>
    outline({ ledger: { state: 'unready', problem: ledgerProblem('Connection lost', ms) ?? '' } });
  assert.deepEqual([after(500), after(60_000)], [['waiting ledger'], ['failing ledger']]);
});

test('statements that wait for a lock are a failure that leads to the blocker, with one server or several', () => {
  const problem =
    'connection 7 of web (idle in a transaction) holds up other statements with a row lock in stock';
  const single = { topology: 'single', state: 'ready', problem, members: [{ ...PRIMARY, problem }] };
  const several = { ...HEALTHY.database, members: [{ ...PRIMARY, warnings: [problem] }, REPLICA] };
  for (const database of [single, several])
    assert.deepEqual(
      problemsOf({ ...HEALTHY, database }).map(({ kind, severity, command }) => [kind, severity, command]),
      [['lock', 'failing', 'database top']],
    );
});

test('a first start is no outage', () => {
  const starting = { state: 'starting' };
  const status = {
    services: [service('web', starting)],
    database: { topology: 'single', ...starting },
    router: starting,
  };
  assert.deepEqual(outline({ ...status, waiting: [{ part: 'router', reason: 'starting' }] }), [
    'waiting database < router',
  ]);
});

test('a service without a ready instance comes before a worker, and before a service that still serves', () => {
  const dead = { state: 'dead', problem: 'exit code 1' };
  const services = [
    service('worker', { ...dead, address: '' }),
    service('cart', {}, dead),
    service('web', dead, dead),
  ];
  assert.deepEqual(outline({ services }), ['failing web-1 < web-2', 'failing worker-1', 'failing cart-2']);
});

test('a stall that repeats a failed migration is one problem, with the advice', () => {
  const migrations = { ...HEALTHY.migrations, state: 'held', problem: 'V2 failed' };
  const problem = 'V2 failed\nFix it';
  const waiting = [{ part: 'migrations', reason: 'V2 failed' }];
  assert.deepEqual(
    problemsOf({ ...HEALTHY, migrations, problem, waiting }).map(({ kind, reason, symptoms }) => [
      kind,
      reason,
      symptoms,
    ]),
    [['migration', problem, []]],
  );
});

test('a server that differs is a problem, and a comparison that is running is none', () => {
  const differences = [{ server: 'db-1', table: 'shop.orders', kind: 'rows' as const }];
  const shown = (comparison: NonNullable<AppStatus['database']['comparison']>): string[] =>
    problemsOf({ ...HEALTHY, database: { ...HEALTHY.database, comparison } }).map(
      ({ severity, part, reason, command }) => [severity, part, reason, command].join(' | '),
    );
  assert.deepEqual(shown({ state: 'differs', differences }), [
    'failing | database | db-1 differs from the primary in shop.orders | database verify --repair',
  ]);
  assert.deepEqual(shown({ state: 'comparing', differences: [] }), []);
});

test('an acknowledged text hides the warnings about tables that contain it literally', () => {
  const warnings = [...TABLE_WARNINGS, 'its volume is 91 % full'];
  const database = { ...HEALTHY.database, members: [{ ...PRIMARY, warnings }] };
  const backup = {
    state: 'ready',
    to: 's3',
    omitted: describeOmitted([{ table: 'cache', cause: 'memory' }]),
  };
  const left = (text: string): number => outline({ database, backup, acknowledge: [text] }).length;
  assert.deepEqual(['.*', 'full', '`a`', 'table cache', 'has no primary key'].map(left), [7, 7, 6, 6, 2]);
});

test('nothing but a standing warning can be acknowledged', async () => {
  await fc.assert(
    fc.property(anyStatus, (status) => {
      assert.deepEqual(
        problemsOf({ ...status, acknowledge: ['e', 't'] }),
        problemsOf(status).filter(({ kind }) => kind !== 'standing'),
      );
    }),
    { seed: 55, numRuns: 300 },
  );
});

test('a planned stop is no problem, neither while it lasts nor when it is over', () => {
  const withOld = (old: Parameters<typeof service>[1]): string[] =>
    outline({ services: [service('web', {}, old)] });
  assert.deepEqual(withOld({ state: 'stopping', problem: 'its users are gone' }), []);
  assert.deepEqual(withOld({ state: 'dead' }), []);
  assert.deepEqual(withOld({ state: 'dead', problem: 'exit code 1' }), ['failing web-2']);
});
