import assert from 'node:assert/strict';
import { test } from 'node:test';
import { slotOf, type UserKey } from '@holdfast/sessions/protocol';
import { explainKey, routedKey, statefulServiceOf } from './explain.ts';
import { equallyWeighted } from './tables/member.ts';
import { steadyTable } from './tables/steady.ts';

const table = steadyTable(undefined, 'login', equallyWeighted(['login-1']));

test('a user without a sticky session goes to the table’s owner', () => {
  assert.deepEqual(explainKey(table, 'alice'), {
    key: 'alice',
    slot: slotOf('alice'),
    epoch: 1,
    owner: 'login-1',
    servedBy: 'login-1',
    pinned: false,
    reason: `slot ${slotOf('alice')} belongs to login-1 at epoch 1`,
    moves: [],
  });
});

test('a sticky session on another instance overrides the table', () => {
  const explanation = explainKey(table, 'alice', { pin: 'login-2' });
  assert.equal(explanation.owner, 'login-1');
  assert.equal(explanation.servedBy, 'login-2');
  assert.equal(explanation.pinned, true);
  assert.match(explanation.reason, /session at login-2 and stays there/);
});

test('a user on a draining instance is told the remaining drain time', () => {
  const { reason } = explainKey(table, 'alice', { pin: 'login-2', leavesIn: 25_000 });
  assert.match(reason, /login-2, which is draining, and stays there until it is idle, for 25 s at most/);
});

test('an empty key identifies no user, as in the router', () => {
  assert.throws(() => explainKey(table, ''), /identifies no user: the router responds with 400/);
});

test('a sticky session on the owner is reported', () => {
  assert.match(
    explainKey(table, 'alice', { pin: 'login-1' }).reason,
    /belongs to login-1 .* has a session there/,
  );
});

test('a slot without an owner means 503', () => {
  const empty = steadyTable(table, 'login', equallyWeighted([]));
  const explanation = explainKey(empty, 'alice');
  assert.equal(explanation.owner, undefined);
  assert.equal(explanation.servedBy, undefined);
  assert.match(explanation.reason, /has no owner at epoch 2: requests get 503/);
});

test('explain uses the named service, or the only stateful one', () => {
  const stateful = { key: { kind: 'header', name: 'u' } } as const;
  const all = [{ name: 'a', stateful }, { name: 'b', stateful }, { name: 'c' }];
  const one = all.filter(({ name }) => name !== 'b');
  const none = all.filter(({ name }) => name === 'c');
  assert.equal(statefulServiceOf(one, undefined), 'a');
  assert.equal(statefulServiceOf(all, 'b'), 'b');
  assert.throws(() => statefulServiceOf(all, undefined), /--service a \| b/);
  assert.throws(() => statefulServiceOf(all, 'c'), /^UserError: c is stateless.* --service a \| b/);
  assert.throws(() => statefulServiceOf(all, 'nope'), /there is no service "nope".* --service a \| b/);
  assert.throws(() => statefulServiceOf(none, undefined), /no service of this application is stateful/);
});

test('a typed key loses its outer spaces only where HTTP drops them', () => {
  const routed = (key: UserKey): object => routedKey([{ name: 'web', stateful: { key } }], 'web', ' ann ');
  assert.deepEqual(routed({ kind: 'header', name: 'x-user' }), {
    key: 'ann',
    keySource: 'the header x-user',
  });
  assert.deepEqual(routed({ kind: 'query', name: 'u' }), {
    key: ' ann ',
    keySource: 'the query parameter u',
  });
});
