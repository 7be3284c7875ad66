import assert from 'node:assert/strict';
import { test } from 'node:test';
import { appFromData, parseApp } from '../app/parse.ts';
import { explainKey, routedKey, statefulServiceOf } from './explain.ts';
import { slotOf } from '../protocol/slot.ts';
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
  const app = parseApp(
    'name: shop\nservices:\n  a: { run: x, stateful: { key: { header: u } } }\n  b: { run: x, stateful: { key: { header: u } } }\n  c: { run: x }\nroutes: { /: c }\n',
    'holdfast.yaml',
  );
  const one = { ...app, services: app.services.filter(({ name }) => name !== 'b') };
  const none = { ...app, services: app.services.filter(({ name }) => name === 'c') };
  assert.equal(statefulServiceOf(one, undefined), 'a');
  assert.equal(statefulServiceOf(app, 'b'), 'b');
  assert.throws(() => statefulServiceOf(app, undefined), /--service a \| b/);
  assert.throws(() => statefulServiceOf(app, 'c'), /^UserError: c is stateless.* --service a \| b/);
  assert.throws(() => statefulServiceOf(app, 'nope'), /there is no service "nope".* --service a \| b/);
  assert.throws(() => statefulServiceOf(none, undefined), /no service of this application is stateful/);
});

test('a typed key loses its outer spaces only where HTTP drops them', () => {
  const routed = (key: object): object =>
    routedKey(appFromData({ name: 'a', services: { web: { run: 'x', stateful: { key } } } }), 'web', ' ann ');
  assert.deepEqual(routed({ header: 'x-user' }), { key: 'ann', keySource: 'the header x-user' });
  assert.deepEqual(routed({ query: 'u' }), { key: ' ann ', keySource: 'the query parameter u' });
});
