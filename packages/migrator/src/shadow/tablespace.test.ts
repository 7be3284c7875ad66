import assert from 'node:assert/strict';
import { test } from 'node:test';
import { canShareFile } from './tablespace.ts';

test('tables share a file unless an option needs a separate one', () => {
  assert.equal(canShareFile(['CREATE TABLE t (id INT) ROW_FORMAT=DYNAMIC', 'ALTER TABLE t FORCE']), true);
  for (const option of [
    'ROW_FORMAT = compressed',
    'KEY_BLOCK_SIZE=8',
    '`PAGE_COMPRESSED`=1',
    'ENCRYPTED=YES',
    "DATA DIRECTORY='/x'",
  ])
    assert.equal(canShareFile(['SELECT 1', `CREATE TABLE t (id INT) ${option}`]), false, option);
});
