import assert from 'node:assert/strict';
import { test } from 'node:test';
import { missing, NumberedWrites } from './numbered-writes.ts';

test('a missing acknowledged write is lost; an unacknowledged one may be present or not', () => {
  assert.deepEqual(missing([1, 2, 4], new Set([1, 2, 3, 4])), []);
  assert.deepEqual(missing([1, 2, 4], new Set([1, 4])), [2]);
});

test('a database with the same name as the drill schema is left alone', () => {
  assert.throws(() => new NumberedWrites('mysql://ann:secret@127.0.0.1/holdfast_drill'), /would remove/);
});
