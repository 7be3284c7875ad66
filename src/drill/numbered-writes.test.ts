import assert from 'node:assert/strict';
import { test } from 'node:test';
import { missing, NumberedWrites } from './numbered-writes.ts';

test('a write that was acknowledged and is not there is lost; one without an answer may be there or not', () => {
  assert.deepEqual(missing([1, 2, 4], new Set([1, 2, 3, 4])), []);
  assert.deepEqual(missing([1, 2, 4], new Set([1, 4])), [2]);
});

test('a database that has the name of the schema of drills is left alone', () => {
  assert.throws(() => new NumberedWrites('mysql://ann:secret@127.0.0.1/holdfast_drill'), /would remove/);
});
