import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { eachCommonRange } from './slot-range.ts';

const LENGTH = 1_500;
/** There are few values, which differ in either byte, so a range often equals the one before the previous. */
const column = fc
  .array(fc.tuple(fc.constantFrom(0, 1, 256, 257), fc.nat({ max: LENGTH }), fc.constantFrom(1, 64, 65, 700)))
  .map((strokes) => {
    const values = new Uint16Array(LENGTH + 1).subarray(1);
    for (const [value, from, length] of strokes) values.fill(value, from, from + length);
    return values;
  });

test('ranges end where a slot-by-slot scan says they do', async () => {
  await fc.assert(
    fc.property(column, column, (first, second) => {
      const starts = [...first.keys()].filter(
        (at) => first[at] !== first[at - 1] || second[at] !== second[at - 1],
      );
      const found: number[][] = [];
      eachCommonRange(first, second, (...stretch) => found.push(stretch));
      assert.deepEqual(
        found,
        starts.map((from, at) => [first[from], second[from], from, starts[at + 1] ?? LENGTH]),
      );
    }),
    { numRuns: 200 },
  );
});
