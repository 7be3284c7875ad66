import assert from 'node:assert/strict';
import { test } from 'node:test';
import { judgeArchive, judgeServers } from './judge.ts';

const found = {
  server: 'b',
  table: 'holdfast_drill.diverging',
  kind: 'rows',
  range: 'id above 600 up to 617',
} as const;

test('the changed server must be named with a range that has the row, and no other server', () => {
  assert.deepEqual(judgeServers([found, { ...found, table: 'shop.orders' }], 'b').wrong, []);
  assert.deepEqual(judgeServers([{ ...found, range: 'id above 500' }], 'b').wrong, []);
  assert.match(judgeServers([], 'b').wrong.join(), /not found/);
  for (const range of ['id above 617', 'id up to 616', 'the whole table'])
    assert.match(judgeServers([{ ...found, range }], 'b').wrong.join(), /not found/, range);
  assert.match(judgeServers([found, { ...found, server: 'c' }], 'b').wrong.join(), /^a false alarm: c /);
});

test('a restore must differ with the change, and only with it', () => {
  const text = 'table diverging has other rows: id above 600 up to 700';
  assert.deepEqual(judgeArchive({ unchanged: [], changed: [text] }).wrong, []);
  assert.match(judgeArchive({ unchanged: [], changed: [] }).wrong.join(), /not found/);
  assert.match(judgeArchive({ unchanged: [text], changed: [text] }).wrong.join(), /without a change/);
});
