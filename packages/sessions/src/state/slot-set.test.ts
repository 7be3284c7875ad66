import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { SLOTS } from '../protocol/slot.ts';
import { SlotSet } from './slot-set.ts';

test('it contains what was added and not deleted', async () => {
  const change = fc.record({ slot: fc.integer({ min: 0, max: SLOTS - 1 }), isAdded: fc.boolean() });
  await fc.assert(
    fc.property(fc.array(change), (changes) => {
      const slots = new SlotSet();
      const expected = new Set<number>();
      for (const { slot, isAdded } of changes) {
        if (isAdded) slots.add(slot);
        else slots.delete(slot);
        if (isAdded) expected.add(slot);
        else expected.delete(slot);
      }
      assert.equal(slots.size, expected.size);
      assert.deepEqual(
        [...slots].toSorted((a, b) => a - b),
        [...expected].toSorted((a, b) => a - b),
      );
    }),
    { numRuns: 100 },
  );
});

test('an iteration continues where the last one stopped, even when it deletes what it finds', () => {
  const slots = new SlotSet();
  for (const slot of [0, 5, 70, SLOTS - 1]) slots.add(slot);
  const firstTwo = (): number[] => {
    const found: number[] = [];
    for (const slot of slots) {
      if (found.length === 2) break;
      slots.delete(slot);
      found.push(slot);
    }
    return found;
  };
  assert.deepEqual(firstTwo(), [0, 5]);
  slots.add(0);
  assert.deepEqual(firstTwo(), [70, SLOTS - 1]);
  assert.deepEqual([...slots], [0]);
});
