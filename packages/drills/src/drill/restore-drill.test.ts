import assert from 'node:assert/strict';
import { test } from 'node:test';
import { judgeRestore } from './restore-drill.ts';

test('the drill passes only with exactly the rows from before the time', () => {
  assert.equal(judgeRestore([1, 2], 2, 0).passed, true);
  const { passed, lost, wrong } = judgeRestore([1, 3], 2, 0);
  assert.deepEqual([passed, lost.length, wrong.length], [false, 1, 1]);
  assert.equal(judgeRestore([1, 2, 3], 2, 0).passed, false);
});
