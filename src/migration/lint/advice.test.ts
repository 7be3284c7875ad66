import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rewriteOf } from './advice.ts';

const table = { kind: 'table', name: 'guests' };
const mail = { ...table, column: 'mail' };

test('what is dropped is to be dropped later, what is renamed is to keep its old name for a while', () => {
  const rule = 'breaks-statement';
  assert.match(rewriteOf({ rule, code: 1146, gone: [table] }), /leave the table.*contract/);
  assert.match(rewriteOf({ rule, code: 1146, gone: [{ ...table, successor: 'people' }] }), /RENAME TABLE/);
  assert.match(rewriteOf({ rule, code: 1054, gone: [table, mail] }), /leave the column.*default.*contract/);
  assert.match(rewriteOf({ rule, code: 1136, gone: [mail] }), /leave the column/);
  assert.match(
    rewriteOf({ rule, code: 1054, gone: [{ ...mail, successor: 'address' }] }),
    /add address.*triggers/,
  );
});

test('an error that is about no name is answered as such, whatever is gone', () => {
  assert.match(
    rewriteOf({ rule: 'breaks-statement', code: 1364, gone: [mail] }),
    /default, or let it be NULL/,
  );
  assert.match(rewriteOf({ rule: 'breaks-statement', code: 1136 }), /INVISIBLE/);
  assert.match(rewriteOf({ rule: 'changes-result', gone: [mail] }), /leave the column/);
});

test('a duplicate is answered by what made it one', () => {
  const cause = { rule: 'refuses-values', code: 1062 } as const;
  assert.match(rewriteOf({ ...cause, hasNewKey: true }), /without UNIQUE first/);
  assert.match(rewriteOf({ ...cause, hasNewKey: false }), /collation/);
});

test('another default is to be given by the new version itself', () => {
  assert.match(rewriteOf({ rule: 'changes-effect', hasNewDefault: true }), /supply the value itself/);
  assert.match(rewriteOf({ rule: 'changes-effect' }), /expand first/);
});
