import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rewriteOf } from './advice.ts';

const table = { kind: 'table', name: 'guests' };
const mail = { ...table, column: 'mail' };

test("the advice is to drop later, and to keep a renamed object's old name for a while", () => {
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

test('an error that is not about a name gets its own advice, whatever was removed', () => {
  assert.match(
    rewriteOf({ rule: 'breaks-statement', code: 1364, gone: [mail] }),
    /default, or let it be NULL/,
  );
  assert.match(rewriteOf({ rule: 'breaks-statement', code: 1136 }), /INVISIBLE/);
  assert.match(rewriteOf({ rule: 'changes-result', gone: [mail] }), /leave the column/);
});

test('the advice for a duplicate depends on its cause', () => {
  const cause = { rule: 'refuses-values', code: 1062 } as const;
  assert.match(rewriteOf({ ...cause, hasNewKey: true }), /without UNIQUE first/);
  assert.match(rewriteOf({ ...cause, hasNewKey: false }), /collation/);
});

test('the advice for a changed default is that the new version supplies the value', () => {
  assert.match(rewriteOf({ rule: 'changes-effect', hasNewDefault: true }), /supply the value itself/);
  assert.match(rewriteOf({ rule: 'changes-effect' }), /expand first/);
});
