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

test('lists, rows, signs and savepoints do not make shapes of their own, but names do', () => {
  const cases = {
    "INSERT INTO t1 (a, b) VALUES (1, NOW()), (-2, 'x'), (3, NULL) ON DUPLICATE KEY UPDATE b = VALUES(b)":
      'INSERT INTO t1 (a, b) VALUES (...) ON DUPLICATE KEY UPDATE b = VALUES(b)',
    "INSERT INTO t VALUES (1, 'a'), (2, 'cut off": 'INSERT INTO t VALUES (...)',
    'SELECT `2fa`, t0.c1 FROM größe2 t0 WHERE a IN (7) AND b = -.5e3':
      'SELECT `2fa`, t0.c1 FROM größe2 t0 WHERE a IN (?, ...) AND b = ?',
    'RELEASE SAVEPOINT `s140_x12`': 'RELEASE SAVEPOINT ?',
  };
  for (const [sql, shape] of Object.entries(cases)) assert.equal(statementShape(sql), shape);
});

test("quotes are read as the session's sql_mode says", () => {
  const sql = String.raw`SELECT "name" FROM t WHERE a = 'C:\' AND b = 'hunter'`;
  assert.equal(
    statementShape(sql, { hasEscapes: false, hasAnsiQuotes: true }),
    'SELECT "name" FROM t WHERE a = ? AND b = ?',
  );
});
