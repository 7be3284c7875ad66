import assert from 'node:assert/strict';
import { test } from 'node:test';
import { equallyWeighted, makeTable } from '@holdfast/router/tables';
import { eventOf } from './event-of-step.ts';
import { lossEvents, roleEvents } from './status-events.ts';
import type { NewCondition } from './report-status.ts';

const OWNER = { id: 'cart-a', state: 'ready', incarnation: 'uid/0', share: 0.5 };

function events(now: object | undefined, before: object = {}, service: object = {}): string[] {
  const cart = { name: 'cart', stateful: true, ...service };
  const instances = now === undefined ? [] : [{ ...OWNER, ...now }];
  const found = lossEvents([{ ...cart, instances: [{ ...OWNER, ...before }] }], [{ ...cart, instances }]);
  return found.map(({ type, reason, note }) => `${type} ${reason} ${note}`);
}

test('an instance with users that crashes, restarts, dies or vanishes is a Warning', () => {
  for (const now of [{ state: 'starting' }, { incarnation: 'uid/1' }, { state: 'dead' }, undefined])
    assert.deepEqual(events(now), [
      'Warning SessionsLost cart: the sessions of 50 % of the users are lost: cart-a has stopped without a drain',
    ]);
});

test('a loss is reported once, and a drain or a pause is no loss', () => {
  for (const state of ['ready', 'unready', 'leaving']) assert.deepEqual(events({ state }), []);
  for (const state of ['starting', 'leaving', 'dead']) assert.deepEqual(events(undefined, { state }), []);
  assert.deepEqual(events(undefined, { share: 0 }), []);
  assert.deepEqual(events(undefined, {}, { copies: {} }), [], 'the copies may take over');
});

test('with handoff, the Warning comes from the owner table that drops the sessions', () => {
  const table = makeTable('steady', undefined, 'cart', equallyWeighted(['cart-a']));
  const step = { kind: 'publish-table', table, moved: 1, reason: 'cart-b has ended' } as const;
  const { type, reason } = eventOf({ ...step, losesSessions: true }) ?? {};
  assert.deepEqual([type, reason, eventOf(step)?.type], ['Warning', 'SessionsLost', 'Normal']);
});

const standby = (status: 'True' | 'False', message: string): NewCondition[] => [
  { type: 'DatabaseRedundant', status, message },
];
const described = (before: NewCondition[], now: NewCondition[]): string[] =>
  roleEvents(before, now).map(({ type, reason, note }) => `${type} ${reason}: ${note}`);

test('each role change is an Event, and a warning if no standby is left', () => {
  assert.deepEqual(described(standby('True', 'a, b'), standby('False', 'b')), ['Warning NoStandby: b']);
  assert.deepEqual(described(standby('True', 'a, b'), standby('True', 'b, c')), [
    'Normal StandbyReady: b, c',
  ]);
});

test('unchanged roles, a new database and a single server cause no Event', () => {
  assert.deepEqual(described(standby('True', 'a, b'), standby('True', 'a, b')), []);
  assert.deepEqual(described([], standby('False', 'nobody')), []);
  assert.deepEqual(described(standby('True', 'a, b'), []), []);
});
