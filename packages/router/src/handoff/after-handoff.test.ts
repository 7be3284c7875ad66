import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { SLOTS, type Member } from '@holdfast/sessions/protocol';
import { NOBODY } from '../owner-table.ts';
import { tableAfterHandoff } from './after-handoff.ts';
import { assignmentOf } from '../../test/assignment.ts';
import type { ReplicatedTable } from './replicated-table.ts';
import { draftOf, tableFromDraft } from './table-draft.ts';
import { inSoak } from '@holdfast/testing/soak';

const MEMBERS = ['a', 'b', 'c', 'd'].map((id): Member => ({ id, incarnation: `${id}/1`, url: id, http: id }));

/** The first slots have different owners from all the rest, so that a member can lose its last slot. */
function firstTable(seats: readonly (readonly [number, number])[]): ReplicatedTable {
  const draft = draftOf(undefined, MEMBERS);
  draft.owners.fill(0);
  draft.seconds.fill(1);
  seats.forEach(([owner, second], slot) => {
    draft.owners[slot] = owner;
    draft.seconds[slot] = second === owner ? NOBODY : second;
  });
  return tableFromDraft(undefined, draft, { service: 'login' });
}

/** Builds the successor with the assignment of `next` from scratch, without knowing what changed. */
function madeAnew(before: ReplicatedTable, next: ReplicatedTable): ReplicatedTable {
  const draft = draftOf(before, MEMBERS);
  const place = (incarnation: string | undefined): number =>
    incarnation === undefined ? NOBODY : draft.members.findIndex((one) => one.incarnation === incarnation);
  for (let slot = 0; slot < SLOTS; slot += 1) {
    const { owner, second } = assignmentOf(next, slot);
    draft.owners[slot] = place(owner);
    draft.seconds[slot] = place(second);
  }
  return tableFromDraft(before, draft, { service: 'login' });
}

const place = fc.nat(MEMBERS.length - 1);
const slots = fc.uniqueArray(fc.nat(7), { minLength: 1 });
const order = fc.record({ to: place, as: fc.constantFrom('owner', 'second'), slots });

test('the table after a handoff equals one built from the resulting assignment', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(place, place), { maxLength: 8 }),
      fc.array(order, { minLength: 1, maxLength: 6 }),
      (seats, orders) => {
        let table = firstTable(seats);
        for (const { to, as, slots } of orders) {
          const taker = MEMBERS[to] ?? assert.fail();
          // A slot is never handed off to its own owner.
          const given = slots.filter((slot) => assignmentOf(table, slot).owner !== taker.incarnation);
          const next = tableAfterHandoff(table, { to: taker, as }, given);
          for (const slot of given) assert.equal(assignmentOf(next, slot)[as], taker.incarnation);
          assert.deepEqual(next, madeAnew(table, next));
          table = next;
        }
      },
    ),
    { numRuns: inSoak(200, 12) },
  );
});
