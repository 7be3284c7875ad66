import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { fingerprintOf } from './fingerprint.ts';
import { RunningFingerprint } from './running-fingerprint.ts';
import { schemaDifference } from './schema-difference.ts';

const names = fc.constantFrom('table a', 'table B', 'table a_', 'table ä', 'table 10', 'table 9', 'view a');
const schemas = fc
  .array(fc.tuple(names, fc.string({ unit: 'binary', maxLength: 2 })))
  .map((all) => new Map(all));

test('after any changes, it equals the fingerprint of the whole schema', async () => {
  await fc.assert(
    fc.property(schemas, fc.array(schemas), (first, later) => {
      const running = new RunningFingerprint(first);
      let known = first;
      for (const schema of [first, ...later]) {
        running.apply(schemaDifference(schema, known));
        assert.equal(running.value, fingerprintOf(schema));
        known = schema;
      }
    }),
    { seed: 1 },
  );
});
