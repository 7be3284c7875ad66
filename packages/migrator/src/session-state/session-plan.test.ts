import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MigrationFile } from '../files/migration-set.ts';
import { sessionBefore, unrepeatable } from './session-plan.ts';
import { parseMigrations } from '../files/source.ts';

function fileOf(sql: string): MigrationFile {
  const [file] = parseMigrations('m', [{ file: 'V1__x.sql', content: Buffer.from(sql) }]).files;
  assert.ok(file);
  return file;
}

/** Returns the statements that run before the file resumes at `from`, or the reason why it cannot. */
function before(from: number, sql: string): readonly string[] | string {
  const plan = sessionBefore(fileOf(sql), from);
  return plan.kind === 'lost' ? plan.reason : plan.statements.map(({ sql }) => sql);
}

test('settings are repeated on a new connection, and a needed computed value counts as lost', () => {
  const sql = "SET NAMES utf8mb4; SET @n = 1; SET @now = NOW(); SELECT 1; SELECT @now; SELECT 'x';";
  assert.deepEqual(before(6, sql), ['SET NAMES utf8mb4', 'SET @n = 1']);
  assert.match(String(before(5, sql)), /^V1__x\.sql:1: statement 5 uses a session value that was lost/);
  assert.match(String(before(2, 'INSERT INTO t VALUES (1); SELECT LAST_INSERT_ID();')), /uses the result/);
  assert.deepEqual(before(1, 'SELECT LAST_INSERT_ID();'), []);
});

test('a setting built from other settings is repeated, and so is a role', () => {
  const sql =
    "SET ROLE admin; SET @old = @@sql_mode, sql_mode = CONCAT(@@sql_mode, ',ANSI'); SELECT 1; SET sql_mode = @old;";
  assert.deepEqual(before(4, sql), [
    'SET ROLE admin',
    "SET @old = @@sql_mode, sql_mode = CONCAT(@@sql_mode, ',ANSI')",
  ]);
});

test('a computed value is not lost if it is computed again, or may be', () => {
  const again = 'SET @n = (SELECT 1 FROM t); SELECT @n; SET @n = (SELECT 2 FROM t); SELECT @n;';
  assert.deepEqual(before(3, again), []);
  assert.match(String(before(2, again)), /statement 2 uses a session value/);
  const marked = '-- holdfast: repeatable\nSET @n = (SELECT 1 FROM t);\nSELECT 1; SELECT @n;';
  assert.deepEqual(before(3, marked), ['SET @n = (SELECT 1 FROM t)']);
  assert.match(
    String(before(3, 'SELECT MAX(n) INTO @n FROM t; SET @m = @n; SELECT @m;')),
    /statement 3 uses/,
  );
  assert.match(String(before(2, 'SET sql_mode = (SELECT mode FROM t); SELECT 1;')), /statement 2 uses/);
});

test('a lost temporary table is reported if statements would use another table in its place', () => {
  const sql =
    'CREATE TEMPORARY TABLE log AS SELECT id FROM log; DO SLEEP(3); DELETE FROM log WHERE id < 3; INSERT INTO a SELECT id FROM log;';
  const reason =
    /^V1__x\.sql:1: statement 3 may need the temporary table log, which was lost .*\(DROP TEMPORARY TABLE IF EXISTS log; CREATE/;
  assert.match(String(before(2, sql)), reason);
  assert.match(String(before(4, sql)), /statement 4 may need the temporary table log/);
  assert.match(String(before(2, 'CREATE TEMPORARY TABLE `a b` AS SELECT 1; CALL p();')), /table `a b`/);
  const renamed = 'CREATE TEMPORARY TABLE a (n INT); ALTER TABLE a RENAME log; DELETE FROM log;';
  assert.match(String(before(3, renamed)), /statement 3 may need/);
});

test('a temporary table with only literal rows is recreated', () => {
  const create = "CREATE TEMPORARY TABLE app.`map` (old INT PRIMARY KEY, new VARCHAR(9) DEFAULT 'x')";
  const insert = "INSERT INTO map (old, new) VALUES (1, 'a'), (-2, NULL)";
  const read = 'INSERT INTO t SELECT new FROM map';
  assert.deepEqual(before(4, `${create}; ${insert}; ${read}; ${read};`), [create, insert]);
  for (const change of [
    'INSERT INTO map VALUES (1, NOW())',
    'DELETE FROM map',
    'CALL fill()',
    'SELECT fill()',
  ])
    assert.match(String(before(3, `${create}; ${change}; ${read};`)), /may need/, change);
  assert.deepEqual(before(3, `${create}; ${insert}; SELECT 1;`), []);
});

test('a temporary table is recreated from other tables if it is declared repeatable', () => {
  const create = 'CREATE TEMPORARY TABLE n AS SELECT id FROM t';
  assert.deepEqual(before(2, `-- holdfast: repeatable\n${create};\nINSERT INTO u SELECT * FROM n;`), [
    create,
  ]);
  const computed = `SET @n = NOW();\n-- holdfast: repeatable\n${create} WHERE at < @n;\nINSERT INTO u SELECT * FROM n;`;
  assert.match(String(before(3, computed)), /may need/);
});

test('something that is only dropped gets a stand-in, so that nothing else of its name is dropped', () => {
  const create = 'CREATE TEMPORARY TABLE log AS SELECT id FROM log';
  assert.deepEqual(before(2, `${create}; DROP TABLE log;`), ['CREATE TEMPORARY TABLE log (gone INT)']);
  assert.deepEqual(before(3, `${create}; DROP TABLE log; DELETE FROM log;`), []);
  const recreated = `${create}; DROP TEMPORARY TABLE IF EXISTS log; ${create}; DELETE FROM log;`;
  assert.deepEqual(before(2, recreated), ['CREATE TEMPORARY TABLE log (gone INT)']);
  const prepared = "PREPARE s FROM 'ALTER TABLE t DROP a'; EXECUTE s; DEALLOCATE PREPARE s;";
  assert.deepEqual(before(3, prepared), ["PREPARE s FROM 'DO 0'"]);
});

test('a prepared statement is prepared again when its text is the same', () => {
  const sql = "SET @sql = 'INSERT INTO t (a) VALUES (1)'; PREPARE s FROM @sql; EXECUTE s;";
  assert.deepEqual(before(3, sql), ["SET @sql = 'INSERT INTO t (a) VALUES (1)'", 'PREPARE s FROM @sql']);
  const computed = "SET @sql = IF((SELECT 1), 'DO 1', 'DO 0'); PREPARE s FROM @sql; EXECUTE s;";
  assert.match(String(before(3, computed)), /statement 3 /);
  assert.deepEqual(before(3, `-- holdfast: repeatable\n${computed}`), [
    "SET @sql = IF((SELECT 1), 'DO 1', 'DO 0')",
    'PREPARE s FROM @sql',
  ]);
});

/**
 * Returns the index of each statement after which the file could not resume, with the index of the first statement that
 * needs its state.
 */
function lostBehind(sql: string): (readonly [number, number])[] {
  return [...unrepeatable(fileOf(sql))].map(([statement, needing]) => [statement.index, needing.index]);
}

test('the statements after which a file could not resume are known in advance', () => {
  const table =
    'CREATE TEMPORARY TABLE n AS SELECT id FROM t; SELECT 2; INSERT INTO u SELECT * FROM n; DELETE FROM n; DROP TABLE n;';
  assert.deepEqual(lostBehind(`SELECT 1; ${table}`), [[2, 4]]);
  const value = 'SET @a = NOW(); SELECT @a; SET @a = 1;';
  assert.deepEqual(lostBehind(`${value} SELECT @a; ${value}`), [
    [1, 2],
    [5, 6],
  ]);
  // It could not resume after the second either, but that is reported only once, for the first.
  assert.deepEqual(lostBehind('SET @a = NOW(); SET @b = NOW(); SELECT @b; SELECT @a; SELECT 1;'), [[1, 4]]);
});

test('that also works for a file with very many statements', () => {
  const rows = 'INSERT INTO n VALUES (1);'.repeat(5_000);
  const sql = `CREATE TEMPORARY TABLE n (id INT); ${rows} SET @now = NOW(); ${rows} INSERT INTO t SELECT id, @now FROM n;`;
  assert.deepEqual(lostBehind(sql), [[5_002, 10_003]]);
});
