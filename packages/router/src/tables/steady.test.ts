import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { SLOTS } from '@holdfast/sessions/protocol';
import { movedSlots, NOBODY, slotCounts, type OwnerTable } from '../owner-table.ts';
import { equallyWeighted, type MakeTable, type WeightedMember } from './member.ts';
import { steadyTable } from './steady.ts';
import { inSoak } from '@holdfast/testing/soak';

const names = (count: number): string[] => Array.from({ length: count }, (_, n) => `login-${n + 1}`);

const held = (table: OwnerTable | undefined, { id }: WeightedMember): number =>
  table === undefined ? 0 : (slotCounts(table)[table.owners.indexOf(id)] ?? 0);

/** Returns all ways to choose `count` of `items`. */
function choices<Item>(items: readonly Item[], count: number): Item[][] {
  if (count === 0) return [[]];
  const [first, ...others] = items;
  if (first === undefined) return [];
  return [...choices(others, count - 1).map((chosen) => [first, ...chosen]), ...choices(others, count)];
}

/** Returns the fewest moves that reach exact shares: the surplus and unowned slots, for the best way of rounding. */
function fewestMoves(before: OwnerTable | undefined, members: readonly WeightedMember[]): number {
  const sum = members.reduce((total, { weight }) => total + weight, 0);
  const lower = members.map(({ weight }) => Math.floor((SLOTS * weight) / sum));
  const uneven = [...members.keys()].filter((n) => (SLOTS * (members[n]?.weight ?? 0)) % sum > 0);
  const counts = members.map((member) => held(before, member));
  const unowned = SLOTS - counts.reduce((total, count) => total + count, 0);
  const rest = SLOTS - lower.reduce((total, share) => total + share, 0);
  const surpluses = choices(uneven, rest).map((roundedUp) =>
    counts.reduce(
      (total, count, n) => total + Math.max(0, count - (lower[n] ?? 0) - Number(roundedUp.includes(n))),
      0,
    ),
  );
  return unowned + Math.min(...surpluses);
}

/** Lists what is wrong with `after` as the next table. */
function violations(
  before: OwnerTable | undefined,
  after: OwnerTable,
  members: readonly WeightedMember[],
): string[] {
  const sum = members.reduce((total, { weight }) => total + weight, 0);
  const found: string[] = [];
  if (after.owners.some((owner) => !members.some(({ id }) => id === owner)))
    found.push('a slot belongs to somebody who left');
  if (members.some((member) => Math.abs(held(after, member) - (SLOTS * member.weight) / sum) >= 1))
    found.push('not the exact share');
  const moved = movedSlots(before, after);
  if (moved > fewestMoves(before, members)) found.push('more moves than needed');
  return found;
}

function violationsOfHistory(make: MakeTable, history: readonly (readonly WeightedMember[])[]): string[] {
  let table: OwnerTable | undefined;
  return history.flatMap((members) => {
    const next = make(table, 'login', members);
    const found = violations(table, next, members);
    table = next;
    return found;
  });
}

const ids = fc.nat(20).map((n) => `login-${n}`);
const weighted = fc.uniqueArray(fc.record({ id: ids, weight: fc.integer({ min: 1, max: 100 }) }), {
  selector: ({ id }) => id,
  minLength: 1,
  maxLength: 9,
});
const equal = fc.uniqueArray(ids, { minLength: 1, maxLength: 9 }).map(equallyWeighted);

for (const [kind, members] of Object.entries({ equal, different: weighted })) {
  test(`with ${kind} weights every share is exact after any history, by the fewest moves`, async () => {
    await fc.assert(
      fc.property(fc.array(members, { minLength: 2, maxLength: 10 }), (history) => {
        assert.deepEqual(violationsOfHistory(steadyTable, history), []);
      }),
      { numRuns: inSoak(400, 8) },
    );
  });
}

/** Counts the slots whose owner differs from the previous slot's. */
function stretches({ slots }: OwnerTable): number {
  return slots.filter((owner, slot) => owner !== slots[slot - 1]).length;
}

test('each member has one range in the first table, and a new member gets at most one range from each', () => {
  const before = steadyTable(undefined, 'login', equallyWeighted(names(5)));
  assert.equal(stretches(before), 5);
  assert.ok(stretches(steadyTable(before, 'login', equallyWeighted(names(6)))) <= 5 + 5);
});

test('the table stays in few ranges however often instances come and go', async () => {
  const counts = fc.array(fc.integer({ min: 1, max: 10 }), { minLength: 30, maxLength: 30 });
  await fc.assert(
    fc.property(counts, fc.boolean(), (history, isReplaced) => {
      let table: OwnerTable | undefined;
      history.forEach((count, n) => {
        // A rolling release replaces all instances, one at a time.
        const ids = names(10).map((id, index) => (isReplaced && index < n % 10 ? `${id}-new` : id));
        table = steadyTable(table, 'login', equallyWeighted(ids.slice(0, count)));
      });
      assert.ok(table !== undefined && stretches(table) < 600, `${table && stretches(table)} stretches`);
    }),
    { numRuns: inSoak(50, 4), seed: 5, endOnFailure: true },
  );
});

test('with more instances than their weights leave slots for, the lightest get none and every slot is owned', () => {
  const members = names(2_000).map((id, n) => ({ id, weight: n === 0 ? 1 : 100 }));
  const table = steadyTable(undefined, 'login', members);
  assert.equal(held(table, { id: 'login-1', weight: 1 }), 0);
  assert.equal(table.slots.includes(NOBODY), false);
  assert.equal(steadyTable(table, 'login', members), table);
});

test('the checker catches a table that is rebuilt each time, and one that is left uneven', () => {
  const again: MakeTable = (previous, service, members) => {
    const owners = members.map(({ id }) => id).toSorted();
    const slots = Uint16Array.from({ length: SLOTS }, (_, slot) => slot % owners.length);
    return { service, epoch: (previous?.epoch ?? 0) + 1, owners, slots };
  };
  const lazy: MakeTable = (previous, service, members) => {
    const owners = members.map(({ id }) => id).toSorted();
    const slots = Uint16Array.from({ length: SLOTS }, (_, slot) => {
      const owner = previous?.owners[previous.slots[slot] ?? NOBODY] ?? '';
      return Math.max(0, owners.indexOf(owner));
    });
    return { service, epoch: (previous?.epoch ?? 0) + 1, owners, slots };
  };
  const forgetful: MakeTable = (previous, service, members) =>
    previous === undefined ? steadyTable(previous, service, members) : previous;
  const history = [names(3), names(4), names(2)].map(equallyWeighted);
  assert.deepEqual(new Set(violationsOfHistory(again, history)), new Set(['more moves than needed']));
  assert.ok(violationsOfHistory(lazy, history).includes('not the exact share'));
  assert.ok(violationsOfHistory(forgetful, history).includes('a slot belongs to somebody who left'));
});
