import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NewCondition } from '../status/report-status.ts';
import { roleEvents } from './role-events.ts';

const standby = (status: 'True' | 'False', message: string): NewCondition[] => [
  { type: 'DatabaseRedundant', status, message },
];
const events = (before: NewCondition[], now: NewCondition[]): string[] =>
  roleEvents(before, now).map(({ type, reason, note }) => `${type} ${reason}: ${note}`);

test('each role change is an Event, and a warning if no standby is left', () => {
  assert.deepEqual(events(standby('True', 'a, b'), standby('False', 'b')), ['Warning NoStandby: b']);
  assert.deepEqual(events(standby('True', 'a, b'), standby('True', 'b, c')), ['Normal StandbyReady: b, c']);
});

test('unchanged roles, a new database and a single server cause no Event', () => {
  assert.deepEqual(events(standby('True', 'a, b'), standby('True', 'a, b')), []);
  assert.deepEqual(events([], standby('False', 'nobody')), []);
  assert.deepEqual(events(standby('True', 'a, b'), []), []);
});
