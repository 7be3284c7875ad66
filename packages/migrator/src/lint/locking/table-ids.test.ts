import assert from 'node:assert/strict';
import { test } from 'node:test';
import { followSizes, tableNameOf, rewrittenTables } from './table-ids.ts';

const big = { rows: 5_000_000, bytes: 2 ** 30 };
const sizes = new Map([
  ['big', big],
  ['archive', { rows: 1, bytes: 1 }],
]);
const before = new Map([
  ['big', '7'],
  ['next', '8'],
]);

test('a size goes with its table when that is renamed, rebuilt, or both', () => {
  const follow = (after: [string, string][]): unknown =>
    Object.fromEntries(followSizes(sizes, { before, after: new Map(after), keepsRows: true }));
  const archive = sizes.get('archive');
  assert.deepEqual(follow([['big2', '7']]), { big2: big, archive });
  assert.deepEqual(follow([['big', '9'], ['next', '8']]), { big, archive }); // oxfmt-ignore
  assert.deepEqual(follow([['big2', '9'], ['next', '8']]), { big2: big, archive }); // oxfmt-ignore
  assert.deepEqual(follow([['old', '7'], ['big', '8']]), { old: big, archive }); // oxfmt-ignore
});

test('a table that was emptied or recreated has no size', () => {
  const after = new Map([['big', '9']]);
  assert.equal(followSizes(sizes, { before, after, keepsRows: false }).get('big'), undefined);
});

test("InnoDB's internal name is converted to the SQL table name", () => {
  assert.equal(tableNameOf('big#P#p0'), 'big');
  assert.equal(tableNameOf('odd@0020name'), 'odd name');
  assert.deepEqual(rewrittenTables(new Map([['big#P#p0', '1']]), new Map([['big#P#p0', '2']])), ['big']);
});

test('a table keeps its size when it is partitioned', () => {
  const sizes = new Map([['t', { rows: 9, bytes: 900 }]]);
  const after = new Map([
    ['t#P#p0', '2'],
    ['t#P#p1', '3'],
  ]);
  assert.deepEqual(followSizes(sizes, { before: new Map([['t', '1']]), after, keepsRows: true }), sizes);
});
