import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NewCondition } from '../status/report-status.ts';
import { roleEvents } from './role-events.ts';

const told = (status: 'True' | 'False', message: string): NewCondition[] => [
  { type: 'DatabaseRedundant', status, message },
];
const events = (before: NewCondition[], now: NewCondition[]): string[] =>
  roleEvents(before, now).map(({ type, reason, note }) => `${type} ${reason}: ${note}`);

test('each role change is an Event, and a warning if no standby is left', () => {
  assert.deepEqual(events(told('True', 'a, b'), told('False', 'b')), ['Warning NoStandby: b']);
  assert.deepEqual(events(told('True', 'a, b'), told('True', 'b, c')), ['Normal StandbyReady: b, c']);
});

test('unchanged roles, a new database and a single server cause no Event', () => {
  assert.deepEqual(events(told('True', 'a, b'), told('True', 'a, b')), []);
  assert.deepEqual(events([], told('False', 'nobody')), []);
  assert.deepEqual(events(told('True', 'a, b'), []), []);
});
