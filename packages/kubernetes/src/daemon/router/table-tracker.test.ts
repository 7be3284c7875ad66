import assert from 'node:assert/strict';
import { test } from 'node:test';
import { equallyWeighted, type OwnerTable } from '@holdfast/router/tables';
import { steadyTable } from '@holdfast/router/testing';
import { TABLE_OWNER_WAIT_MS, TableTracker } from './table-tracker.ts';

/** Returns successive tables of one service with these owners. */
function tables(...owners: string[]): Map<string, OwnerTable>[] {
  let last: OwnerTable | undefined;
  return owners.map((owner) => {
    last = steadyTable(last, 'login', equallyWeighted([owner]));
    return new Map([['login', last]]);
  });
}
const NONE = new Map<string, OwnerTable>();
const at = (epoch: number) => ({ login: { epoch, servers: [] } });

test('a table is overdue after waiting for its owners, and each newer one waits again', () => {
  const memory = new TableTracker();
  const [first = NONE, second = NONE] = tables('a', 'b');
  assert.equal(memory.recall(first, {}, 0).overdue.has('login'), false);
  assert.equal(memory.recall(first, {}, TABLE_OWNER_WAIT_MS).overdue.has('login'), true);
  assert.equal(memory.recall(second, {}, TABLE_OWNER_WAIT_MS + 1).overdue.has('login'), false);
});

test('the active table is remembered until another becomes active, however many were skipped', () => {
  const memory = new TableTracker();
  const [first = NONE, second = NONE, third = NONE] = tables('a', 'b', 'c');
  const active = (seen: Map<string, OwnerTable>, epoch: number): number | undefined =>
    memory.recall(seen, at(epoch), 0).active.get('login')?.epoch;
  assert.equal(active(first, 0), undefined, 'of one before it nothing is known');
  assert.deepEqual([active(first, 1), active(second, 1), active(third, 1)], [1, 1, 1]);
  assert.equal(active(third, 3), 3);
  assert.equal(active(third, 2), undefined, 'it was passed over');
  assert.equal(active(NONE, 3), undefined);
  assert.equal(active(third, 3), 3, 'a service that comes back is new');
});
