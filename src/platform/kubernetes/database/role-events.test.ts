import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NewCondition } from '../report-status.ts';
import { roleEvents } from './role-events.ts';

const told = (status: 'True' | 'False', message: string): NewCondition[] => [
  { type: 'DatabaseRedundant', status, message },
];
const events = (before: NewCondition[], now: NewCondition[]): string[] =>
  roleEvents(before, now).map(({ type, reason, note }) => `${type} ${reason}: ${note}`);

test('each change of roles is an Event, and a warning where nobody could take over any more', () => {
  assert.deepEqual(events(told('True', 'a, b'), told('False', 'b')), ['Warning NoStandby: b']);
  assert.deepEqual(events(told('True', 'a, b'), told('True', 'b, c')), ['Normal StandbyReady: b, c']);
});

test('roles that stay, servers that begin and a single one are no Event', () => {
  assert.deepEqual(events(told('True', 'a, b'), told('True', 'a, b')), []);
  assert.deepEqual(events([], told('False', 'nobody')), []);
  assert.deepEqual(events(told('True', 'a, b'), []), []);
});
