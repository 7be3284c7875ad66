import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defined } from '@holdfast/base';
import {
  HISTORY_SPAN,
  type InstanceStatus,
  type MemberStatus,
  type ServiceStatus,
} from '@holdfast/engine/status';
import { AWAITS_RESTART } from '@holdfast/mariadb-ha/status';
import { holdReason } from '@holdfast/mariadb/tables';
import { HEALTHY, PRIMARY, REPLICA } from '@holdfast/engine/testing/statuses';
import { BARE_STATUS } from '@holdfast/engine/testing/sample-observations';
import { Timeline, type Snapshot } from './timeline.ts';

interface Facts {
  readonly revision?: string;
  readonly primary?: string;
  readonly failedOverFrom?: string;
  readonly migrations?: readonly [state: string, applied: number];
  readonly service?: Partial<ServiceStatus>;
  readonly instance?: Partial<InstanceStatus>;
}

function snapshot({
  revision = 'a',
  primary,
  failedOverFrom,
  migrations = ['applied', 1],
  service,
  instance,
}: Facts): Snapshot {
  const running = { id: 'web-1', state: 'ready', pid: 1, address: 'localhost:1', incarnation: 'first' };
  const instances = [{ ...running, since: 0, failures: 0, failed: false, ...instance }];
  const members = primary === undefined ? [] : [{ id: primary, role: 'primary', state: 'ready' }];
  return {
    revisions: { web: revision },
    status: {
      ...BARE_STATUS,
      services: [{ name: 'web', stateful: true, wanted: 1, ready: 1, instances, ...service }],
      database: { topology: 'replication', state: 'ready', members, ...defined({ failedOverFrom }) },
      migrations: { state: migrations[0], applied: migrations[1], pending: 0 },
    },
  };
}

function timelineOf(story: readonly Facts[]): Timeline {
  const timeline = new Timeline();
  for (const [at, facts] of story.entries()) timeline.observe(at, snapshot(facts));
  return timeline;
}

const eventsOf = (...story: readonly Facts[]): string[] =>
  timelineOf(story)
    .events(0)
    .map(({ at, kind, text }) => `${at} ${kind}: ${text}`);

test('a release that returns to the previous revision is a rollback', () => {
  assert.deepEqual(eventsOf({}, { revision: 'b' }, { revision: 'b' }, {}), [
    '1 release: a new revision is rolled out',
    '3 rollback: its previous revision is rolled out again',
  ]);
});

test('only another primary is a failover, even after a time without one, and a later switchover is none', () => {
  const after = ['two', 'one', 'two'].map((primary) => ({ primary, failedOverFrom: 'one' }));
  assert.deepEqual(eventsOf({}, { primary: 'one' }, {}, { primary: 'one' }, {}, ...after), [
    '5 failover: the primary changed from one to two',
    '6 switchover: the primary changed from two to one in a switchover',
    '7 switchover: the primary changed from one to two in a switchover',
  ]);
});

test('migrations count from one complete run to the next', () => {
  assert.deepEqual(
    eventsOf(
      { migrations: ['unknown', 0] },
      {},
      { migrations: ['running', 0] },
      { migrations: ['applied', 3] },
    ),
    ['3 migration: applied 2 migrations'],
  );
});

test('a crash is reported once, and a planned stop is none', () => {
  const dead = { instance: { state: 'dead', problem: 'code 1' } };
  assert.deepEqual(eventsOf({}, dead, dead, { instance: { incarnation: 'second' } }), [
    '1 crash: crashed: code 1',
  ]);
  assert.deepEqual(eventsOf({}, { instance: { state: 'stopping' } }, { instance: { state: 'dead' } }), []);
});

test('a loss with handoff is reported once, and not again by the next controller', () => {
  const copies = { alone: 0, incomplete: 0, pending: 0, silent: [] };
  const lost = { service: { copies, lost: { slots: 9, epoch: 4, at: 0, reason: 'both died' } } };
  assert.deepEqual(eventsOf({}, lost, lost), ['1 session-loss: the sessions of 9 slots are lost: both died']);
  assert.deepEqual(eventsOf(lost, lost), []);
});

test('a crash loop does not push other events out, but an hour does', () => {
  const service = { wanted: 2 };
  const loop = Array.from({ length: 600 }, (_, failures) => ({ service, instance: { failures } }));
  const timeline = timelineOf([{}, ...loop]);
  assert.deepEqual([timeline.events(0).length, timeline.events(0)[0]?.kind], [500, 'scaling']);
  assert.deepEqual(timeline.events(HISTORY_SPAN + 600), []);
});

test('a failed migration appears once, and the hold of a restore is no failure', () => {
  const timeline = new Timeline();
  for (const problem of ['V2 failed\nDROP x', 'V2 failed\nDROP x', holdReason('noon')]) {
    const migrations = { ...HEALTHY.migrations, state: 'held', problem };
    timeline.observe(1, { status: { ...HEALTHY, migrations }, revisions: {} });
  }
  assert.deepEqual(timeline.events(1), [
    { at: 1, kind: 'failed-migration', part: 'migrations', text: 'V2 failed' },
  ]);
});

test('a server that goes down and a failover are told apart from a rolling restart and a switchover', () => {
  const kindsOf = (...story: readonly (readonly MemberStatus[])[]): string[] => {
    const timeline = new Timeline();
    for (const members of story)
      timeline.observe(1, {
        status: { ...HEALTHY, database: { ...HEALTHY.database, members } },
        revisions: {},
      });
    return timeline.events(1).map(({ kind, part }) => `${kind} ${part}`);
  };
  const down = { ...PRIMARY, role: 'replica', state: 'starting' };
  const killed = { ...down, problem: 'ended by SIGKILL' };
  const promoted = { ...REPLICA, role: 'primary' };
  assert.deepEqual(kindsOf([PRIMARY, REPLICA], [killed, REPLICA], [killed, promoted]), [
    'server-down db-0',
    'failover database',
  ]);
  const running = { ...PRIMARY, pid: 7 };
  assert.deepEqual(kindsOf([running], [{ ...running, state: 'starting' }]), [], 'it only gets new settings');
  assert.deepEqual(kindsOf([running], [{ ...running, state: 'starting', pid: 8 }]), ['server-down db-0']);
  assert.deepEqual(kindsOf([{ ...PRIMARY, warnings: [AWAITS_RESTART] }, REPLICA], [down, promoted]), [
    'switchover database',
  ]);
});
