import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SchemaExpectation } from '../journal/journal-writing.ts';
import { mayLeaveTraces } from './session-traces.ts';

const change = { before: 'a', after: 'b', isSingle: true };

test('only a single visible schema change without a SELECT leaves the session unchanged', () => {
  assert.ok(!mayLeaveTraces('ALTER TABLE t ADD a INT', change));
  assert.ok(mayLeaveTraces('ALTER TABLE t ADD a INT', undefined));
  assert.ok(mayLeaveTraces('INSERT INTO t VALUES (1)', { ...change, isSingle: false }));
  assert.ok(mayLeaveTraces('CREATE TEMPORARY TABLE t (a INT)', { ...change, after: 'a' }));
  assert.ok(mayLeaveTraces('CREATE TABLE t AS SELECT @a := 1 AS a', change));
});

test('a SELECT that is only stored leaves the session unchanged', () => {
  const creates = (object: string): SchemaExpectation => ({ ...change, changes: [{ object, expected: '' }] });
  assert.ok(!mayLeaveTraces('CREATE VIEW v AS SELECT f()', creates('view v')));
  assert.ok(!mayLeaveTraces('CREATE PROCEDURE p() SELECT @a := 1', creates('procedure p')));
  assert.ok(mayLeaveTraces('CREATE TABLE t AS SELECT f()', creates('table t')));
});
