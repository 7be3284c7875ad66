import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HISTORY_SPAN, type Status } from '@holdfast/engine/status';
import { timelineEvents, timelineOf, type StoredEvent, restoreEvent } from './timeline-events.ts';

function stored(at: number, reason: string, note: string): StoredEvent {
  const object = { apiVersion: 'events.k8s.io/v1', kind: 'Event', metadata: { name: 'shop.1' } };
  return { ...object, eventTime: new Date(at).toISOString().replace('Z', '000Z'), reason, note };
}

function status(wanted: number, incarnation: string, primary?: string): Partial<Status> {
  const instance = { id: 'web-0', state: 'ready', pid: null, address: '10.0.0.1:80', since: 0, failures: 0 };
  const instances = [{ ...instance, failed: false, incarnation }];
  const members = primary === undefined ? [] : [{ id: primary, role: 'primary', state: 'ready' }];
  return {
    services: [{ name: 'web', stateful: false, wanted, ready: 1, instances }],
    database: {
      topology: 'replication',
      state: 'ready',
      members,
      ...(primary === 'two' && { failedOverFrom: 'one' }),
    },
  };
}

test('a scaling, a failover and a restarted container are stored as Events and read back', () => {
  const last = {};
  assert.deepEqual(timelineEvents(undefined, status(1, 'a', 'one'), last), []);
  assert.deepEqual(timelineEvents(status(1, 'a', 'one'), status(1, 'a'), last), []);
  const events = timelineEvents(status(1, 'a'), status(2, 'b', 'two'), last);
  assert.deepEqual(
    timelineOf(
      events.map(({ reason, note }) => stored(5, reason, note)),
      5,
    ),
    [
      { at: 5, kind: 'scaling', part: 'web', text: 'scaled from 1 to 2 instances' },
      { at: 5, kind: 'failover', part: 'database', text: 'the primary changed from one to two' },
      { at: 5, kind: 'crash', part: 'web-0', text: 'crashed' },
    ],
  );
});

test('a switchover comes back from its Event as one', () => {
  const events = timelineEvents(status(1, 'a', 'one'), status(1, 'a', 'three'));
  const read = timelineOf(
    events.map(({ reason, note }) => stored(5, reason, note)),
    5,
  );
  assert.deepEqual(
    read.map(({ kind }) => kind),
    ['switchover'],
  );
});

test('the timeline is sorted, and has neither routine Events nor old ones', () => {
  const events = [
    stored(9, 'RolledBack', 'a: b'),
    stored(8, 'InForce', ''),
    stored(7, 'Deleted', ''),
    stored(0, 'InForce', ''),
  ];
  assert.deepEqual(timelineOf(events, HISTORY_SPAN), [
    { at: 8, kind: 'release', part: 'application', text: '' },
    { at: 9, kind: 'rollback', part: 'application', text: 'a: b' },
  ]);
});

test('failed migrations and restores come back from their Events', () => {
  const migrations = { state: 'held', applied: 0, pending: 1, problem: 'V2: failed' };
  const restores = (['restore', 'failed-restore'] as const).map((kind) =>
    restoreEvent({ kind, part: 'database', text: 'noon' }),
  );
  const about = {
    apiVersion: 'events.k8s.io/v1',
    kind: 'Event',
    metadata: { name: 'a' },
    eventTime: new Date(1).toISOString(),
  };
  const events = [...timelineEvents({}, { migrations }), ...restores].map((event) => ({
    ...about,
    ...event,
  }));
  assert.deepEqual(
    timelineOf(events, 2).map(({ kind, text }) => `${kind} ${text}`),
    ['failed-migration V2: failed', 'restore noon', 'failed-restore noon'],
  );
});
