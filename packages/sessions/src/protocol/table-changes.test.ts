import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { encoded, nextTable, NO_TABLE, type TestTable } from '../../test/support/table.ts';
import { inSoak } from '@holdfast/testing/soak';
import { SLOTS } from './slot.ts';
import { applyChanges, encodeChanges } from './table-changes.ts';
import { decodeHandoffTable } from './table-form.ts';
import type { HandoffTable } from './handoff-table.ts';

const MOST = 2_048;

/** The members of a table in order, and their slots. An undefined name means no instance. */
interface Step {
  readonly order: readonly number[];
  readonly seats: readonly { slot: number; count: number; owner: number; second: number }[];
}

const NAMES = ['a', 'b', 'c', 'd', undefined];

/** Returns the next table. An instance that is no longer named loses its slots. */
function following(before: TestTable, { order, seats }: Step): TestTable {
  const ids = order.flatMap((name) => NAMES[name] ?? []);
  const members = ids.map((id) => ({ id, incarnation: id, url: `${id}:1`, http: `${id}:2` }));
  const named = (id: string | undefined): string | undefined =>
    id !== undefined && ids.includes(id) ? id : undefined;
  return nextTable(before, members, {
    gone: [...before.gone, `gone in ${before.epoch}`],
    seat: (slot, row) => {
      const seat = seats.findLast((one) => one.slot <= slot && slot < one.slot + one.count);
      const { owner, second } =
        seat === undefined ? row : { owner: NAMES[seat.owner], second: NAMES[seat.second] };
      return { owner: named(owner), second: named(second) };
    },
  });
}

const wire = (table: TestTable): HandoffTable => decodeHandoffTable(encoded(table));

const name = fc.nat(NAMES.length - 1);
const step = fc.record({
  order: fc.uniqueArray(fc.nat(NAMES.length - 2), { minLength: 1 }),
  seats: fc.array(
    fc.record({
      slot: fc.oneof(fc.nat(20), fc.integer({ min: SLOTS - 20, max: SLOTS - 1 })),
      count: fc.integer({ min: 1, max: 12 }),
      owner: name,
      second: name,
    }),
    { maxLength: 5 },
  ),
});

test('a delta turns any table since its base into the full table', async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 2, maxLength: 6 }), fc.nat(5), (steps, first) => {
      const made: TestTable[] = [];
      for (const each of steps) made.push(following(made.at(-1) ?? NO_TABLE, each));
      const tables = made.map(wire);
      const last = tables.pop() ?? assert.fail();
      const after = Math.min(first, last.epoch - 1);
      const changes: unknown = JSON.parse(JSON.stringify(encodeChanges(last, after, MOST)));
      for (const known of tables) {
        const found = applyChanges(known, changes);
        if (known.epoch < after) assert.equal(found, undefined);
        else assert.deepEqual(found, last);
        assert.deepEqual(applyChanges(known, changes, wire(made[0] ?? NO_TABLE)), found, 'in reused memory');
      }
      assert.deepEqual(tables, made.slice(0, -1).map(wire), 'the known tables are unchanged');
      assert.deepEqual(applyChanges(undefined, changes), after === 0 ? last : undefined);
      assert.equal(applyChanges(last, changes), undefined);
    }),
    { numRuns: inSoak(60, 10) },
  );
});

test('a table with too many changes is not sent as a delta', () => {
  const seats = Array.from({ length: 4 }, (_, at) => ({ slot: 2 * at, count: 1, owner: 0, second: 1 }));
  const table = wire(following(NO_TABLE, { order: [0, 1], seats }));
  assert.equal(encodeChanges(table, 0, 4)?.changes.length, 4);
  assert.equal(encodeChanges(table, 0, 3), undefined);
});

test('invalid deltas are rejected', () => {
  const seats = [{ slot: 0, count: SLOTS, owner: 0, second: 1 }];
  const first = following(NO_TABLE, { order: [0, 1], seats });
  const next = following(first, { order: [0, 1], seats: [{ slot: 3, count: 2, owner: 1, second: 0 }] });
  const changes = encodeChanges(wire(next), 1, MOST) ?? assert.fail();
  assert.deepEqual(changes.changes, [[3, 2, 1, 0, 2, 1, 1]]);
  const { b: _, ...others } = changes.instances;
  for (const wrong of [
    { after: undefined },
    { changes: {} },
    { changes: [[3, 2, 1]] },
    { changes: [[SLOTS, 1, 0, 1, 2, 2, 2]] },
    { changes: [[3, 2, 2, 0, 2, 2, 2]] },
    { changes: [[3, -1, 1, 0, 2, 2, 2]] },
    { instances: others },
  ])
    assert.throws(() => applyChanges(wire(first), { ...changes, ...wrong }), /This is not a table/);
});
