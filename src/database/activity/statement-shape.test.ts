import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { escape } from 'mysql2';
import { statementShape } from './statement-shape.ts';

test('statements that differ only in their values have one shape', () => {
  assert.equal(
    statementShape('SELECT *\n  FROM `item` WHERE id IN (1, 2.5, 0xFF) AND name = "it\'s"'),
    'SELECT * FROM `item` WHERE id IN (?, ...) AND name = ?',
  );
});

test('no value is shown, whatever precedes it and wherever the statement is truncated', async () => {
  const before = fc.constantFrom(
    '',
    "/* user's list */",
    "# it's\n",
    "-- it's\n",
    "`it's`,",
    '"it\'s",',
    "'/*',",
  );
  await fc.assert(
    fc.property(before, fc.string(), fc.nat(), (first, text, cut) => {
      const sql = `SELECT ${first} 1 FROM m WHERE token = ${escape(`${text}\nhunter`)} /* hunter */`;
      for (const seen of [sql, sql.slice(0, sql.length - (cut % 20))])
        assert.doesNotMatch(statementShape(seen), /hunt/);
    }),
  );
});
