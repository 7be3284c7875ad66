import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { slotsOfShare } from '@holdfast/sessions/protocol';
import { slotCounts } from './owner-table.ts';
import { equallyWeighted } from './tables/member.ts';
import { steadyTable } from './tables/steady.ts';
import { splitTable } from './version-slots.ts';

const named = (prefix: string, length: number): string[] =>
  Array.from({ length }, (_, n) => `${prefix}-${n}`);
const count = fc.integer({ min: 1, max: 4 });

test('the new version has exactly its share of the slots, however many instances come and go', async () => {
  const steps = fc.array(fc.tuple(fc.integer({ min: 1, max: 99 }), count, count), { maxLength: 3 });
  const property = fc.property(steps, (changes) => {
    let table = steadyTable(undefined, 'web', equallyWeighted(named('old', 3)));
    for (const [share, old, fresh] of changes) {
      const split = { boundary: slotsOfShare(share), newIds: named('new', fresh) };
      const ids = [...named('old', old), ...split.newIds];
      table = splitTable(table, ids, split);
      const { owners, slots } = table;
      assert.ok(slots.every((owner, slot) => owners[owner]?.startsWith('new') === slot < split.boundary));
      const counts = slotCounts(table).slice(fresh);
      assert.ok(Math.max(...counts) - Math.min(...counts) <= 1);
      assert.equal(splitTable(table, ids, split), table);
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 15 });
});
