import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SLOTS } from '@holdfast/sessions/protocol';
import type { ReplicatedTable } from './handoff/replicated-table.ts';
import { tableFromDraft, draftOf } from './handoff/table-draft.ts';
import { movedSlots, ownerOfSlot, slotCounts } from './owner-table.ts';
import { makeTable } from './tables/make-table.ts';
import { equallyWeighted } from './tables/member.ts';
import { whatIf } from './what-if.ts';

const ids = ['login-1', 'login-2'];
const about = { slot: 7, pin: undefined, users: {} };

test('the prediction matches what the table’s algorithm does', () => {
  for (const kind of ['steady', 'maglev', 'ring', 'rendezvous'] as const) {
    const table = makeTable(kind, undefined, 'login', equallyWeighted(ids));
    const then = makeTable(kind, table, 'login', equallyWeighted([...ids, 'login-3']));
    const found = whatIf(table, { ...about, changes: ['+1'] });
    assert.deepEqual(found.members, [...ids, 'login-3']);
    assert.equal(found.movedSlots, movedSlots(table, then));
    assert.equal(found.owner, ownerOfSlot(then, 7));
  }
});

test('several changes are predicted together', () => {
  const table = makeTable('steady', undefined, 'login', equallyWeighted(ids));
  const found = whatIf(table, { ...about, changes: ['-login-1', '+2'] });
  assert.deepEqual(found.members, ['login-2', 'login-3', 'login-4'], 'a new one is not the one that goes');
});

test('without any instance no user is served, and sessions are lost', () => {
  const users = { 'login-1': 1, 'login-2': 2 };
  const changes = ['-login-1', '-login-2'];
  for (const table of [makeTable('steady', undefined, 'login', equallyWeighted(ids)), copied(ids)]) {
    const found = whatIf(table, { ...about, pin: 'login-1', users, changes });
    assert.deepEqual([found.members, found.owner, found.movedSlots, found.users], [[], undefined, SLOTS, 3]);
    assert.match(
      found.words.join('\n'),
      /gets 503 .* the session is lost\n.* then have no owner; about 3 sessions would be lost$/,
    );
  }
  const one = copied(['login-1']);
  assert.equal(whatIf(one, { ...about, changes: ['-login-1', '+1'] }).owner, 'login-2');
});

test('users with a session stay, and only those of a removed instance are affected', () => {
  const table = makeTable('steady', undefined, 'login', equallyWeighted(ids));
  const users = { 'login-1': 30, 'login-2': 12 };
  assert.equal(whatIf(table, { ...about, users, changes: ['+1'] }).users, 0);
  const gone = whatIf(table, { ...about, users, pin: 'login-2', changes: ['-login-2'] });
  assert.equal(gone.users, 12);
  assert.match(gone.words.join('\n'), /stays at login-2 until .* idle/);
  assert.match(gone.words.join('\n'), /12 users have a session at a removed instance/);
  assert.equal(whatIf(table, { ...about, users: { 'login-1': 30 }, changes: ['+1'] }).users, undefined);
});

function copied(names: readonly string[]): ReplicatedTable {
  const members = names.map((id) => ({ id, incarnation: `${id}-x`, url: 'http://u', http: 'http://h' }));
  const draft = draftOf(undefined, members);
  draft.owners.forEach((_, slot) => {
    draft.owners[slot] = slot % members.length;
    draft.seconds[slot] = (slot + 1) % members.length;
  });
  return tableFromDraft(undefined, draft, { service: 'login' });
}

test('with handoff the fewest slots move, and their sessions with them', () => {
  const table = copied(['login-1', 'login-2', 'login-3']);
  const users = { 'login-1': 100, 'login-2': 100, 'login-3': 100 };
  const more = whatIf(table, { ...about, users, changes: ['+1'] });
  assert.ok(Math.abs(more.movedSlots - SLOTS / 4) <= 1, `${more.movedSlots}`);
  assert.ok(more.users !== undefined && Math.abs(more.users - 75) <= 1, `${more.users}`);
  const fewer = whatIf(table, { ...about, users, changes: ['-login-2'] });
  assert.equal(fewer.movedSlots, slotCounts(table)[1]);
  assert.equal(fewer.users, 100);
  assert.match(fewer.words[0] ?? '', /^the user('s session is handed off to| stays at) login-[13]$/);
});

test('an impossible change is rejected with an explanation', () => {
  const table = makeTable('steady', undefined, 'login', equallyWeighted(ids));
  const asked = (change: string) => (): unknown => whatIf(table, { ...about, changes: [change] });
  assert.throws(asked('-login-9'), /the owners are login-1, login-2/);
  assert.throws(asked('login-3'), /use \+1 .* or -INSTANCE/);
  assert.throws(asked('+0'), /from 1 to 1000/);
});
