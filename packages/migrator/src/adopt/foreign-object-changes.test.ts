import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseMigrations } from '../files/source.ts';
import { changesToForeignObjects } from './foreign-object-changes.ts';

const others = new Set(['table posts', 'table users']);

function found(sql: string, ...changes: { object: string; expected?: string; found?: string }[]): string[] {
  const { files } = parseMigrations('m', [{ file: 'V1__x.sql', content: Buffer.from(sql) }]);
  const steps = files.flatMap((file) => file.statements.map((statement) => ({ file, statement })));
  return changesToForeignObjects(steps, (index) => ({ changes: changes.slice(index, index + 1) }), others);
}

test("a statement that drops or alters another application's object is reported once, with its location", () => {
  const [first, ...more] = found(
    'DROP TABLE posts;\nCREATE TABLE posts (id INT);',
    { object: 'table posts', found: 'a' },
    { object: 'table posts', expected: 'b' },
  );
  assert.match(
    first ?? '',
    /^V1__x\.sql:1: statement 1 drops the table posts, .* allow changes-others REASON$/,
  );
  assert.deepEqual(more, []);
});

test('a statement that is allowed to, or that changes something else, is not reported', () => {
  const drop = { object: 'table posts', found: 'a' };
  const allowed =
    '-- holdfast: allow changes-others it is empty\nDROP TABLE posts; CREATE TABLE posts (a INT)';
  assert.deepEqual(found(allowed, drop, { object: 'table posts', expected: 'b' }), []);
  assert.deepEqual(found('DROP TABLE own', { object: 'table own', found: 'a' }), []);
});
