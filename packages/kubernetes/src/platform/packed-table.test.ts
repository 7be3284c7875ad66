import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { withPackedTable } from './packed-table.ts';

test('a ConfigMap with a packed table reads and serializes as before, whatever its text', async () => {
  const text = fc.string({ unit: 'grapheme' });
  await fc.assert(
    fc.property(
      fc.record({ table: text, history: text }, { requiredKeys: [], noNullPrototype: true }),
      (data) => {
        const map = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'shop-web-owners' }, data };
        assert.deepEqual(withPackedTable(map), map);
        assert.deepEqual(JSON.parse(JSON.stringify(withPackedTable(map))), map);
      },
    ),
    { seed: 1 },
  );
});
