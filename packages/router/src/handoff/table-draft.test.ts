import assert from 'node:assert/strict';
import { test } from 'node:test';
import { applyChanges, SLOTS, type Member } from '@holdfast/sessions/protocol';
import { encodeChanges } from '@holdfast/sessions/testing';
import { tableAfterHandoff } from './after-handoff.ts';
import { fromWireTable, toWireTable, type ReplicatedTable } from './replicated-table.ts';
import { draftOf, tableFromDraft } from './table-draft.ts';

const SERVICE = { service: 'login' };
const [A, B, C] = ['a', 'b', 'c'].map((id): Member => ({ id, incarnation: `${id}/1`, url: id, http: id }));

function firstTable(): ReplicatedTable {
  assert.ok(A !== undefined && B !== undefined);
  const draft = draftOf(undefined, [A, B]);
  draft.owners.fill(0);
  draft.seconds.fill(1);
  return tableFromDraft(undefined, draft, SERVICE);
}

function given(table: ReplicatedTable, slots: readonly number[]): ReplicatedTable {
  assert.ok(C !== undefined);
  return tableAfterHandoff(table, { to: C, as: 'owner' }, slots);
}

/** Returns the table that an instance derives from `known` and the delta of `table`. */
function derived(known: ReplicatedTable, table: ReplicatedTable): ReplicatedTable {
  const next = applyChanges(toWireTable(known), encodeChanges(toWireTable(table), known.epoch - 1, SLOTS));
  return fromWireTable(next ?? assert.fail());
}

test('applying a delta yields the table, even when members join or drop out', () => {
  const first = firstTable();
  const second = given(first, [3, 4, 9]);
  const third = given(second, [5]);
  assert.deepEqual(derived(first, third), third);
  const without = tableFromDraft(third, draftOf(first, []), SERVICE);
  assert.deepEqual(derived(second, without), without);
});

test('the same holds after tables that instances know but that are no longer stored', () => {
  const first = firstTable();
  const lost = given(given(first, [3, 4, 9]), [5]);
  const next = tableFromDraft(first, draftOf(first, []), { ...SERVICE, after: lost.epoch });
  assert.equal(next.epoch, lost.epoch + 1);
  assert.deepEqual(derived(lost, next), next);
});
