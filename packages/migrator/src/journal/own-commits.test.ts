import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDataChange } from '../sql/allowed-statement.ts';
import { OwnCommits } from './own-commits.ts';

const plain = {
  isCluster: false,
  notTransactional: [],
  hasLarge: false,
  database: 'app',
  objects: new Map(),
};
const insert = 'INSERT INTO t VALUES (1)';

function made(object: string, expected: string): Parameters<OwnCommits['ran']>[1] {
  return { isSingle: true, before: 'a', changes: [{ object, expected }] };
}

/** Returns whether an INSERT needs no commit before it, after `sql` has run. */
function sufficesAfter(sql: string, expected: Parameters<OwnCommits['ran']>[1]): boolean {
  const commits = new OwnCommits(plain);
  commits.ran(sql, expected);
  return commits.suffices(insert);
}

test('only plain DML is known not to commit implicitly', () => {
  for (const sql of [
    insert,
    'replace into t values (1)',
    '/* a */ UPDATE t SET a = 1',
    '/*!50000 DELETE */ FROM t',
  ])
    assert.ok(isDataChange(sql), sql);
  for (const sql of [
    'CALL p()',
    'TRUNCATE TABLE t',
    'EXECUTE IMMEDIATE @x',
    'SET PASSWORD = 1',
    'BEGIN NOT ATOMIC INSERT',
    'WITH a AS (SELECT 1) SELECT 1',
    'LOAD DATA INFILE x',
    'ALTER TABLE t ADD a INT',
    '(INSERT)',
  ])
    assert.ok(!isDataChange(sql), sql);
});

test('DML needs a commit before it on Galera, and when there are large or non-transactional tables', () => {
  assert.ok(new OwnCommits(plain).suffices(insert));
  assert.ok(!new OwnCommits(plain).suffices('CALL p()'));
  assert.ok(!new OwnCommits({ ...plain, isCluster: true }).suffices(insert));
  assert.ok(!new OwnCommits({ ...plain, hasLarge: true }).suffices(insert));
  assert.ok(!new OwnCommits({ ...plain, notTransactional: ['log'] }).suffices(insert));
});

test('a non-transactional table that the run creates is detected, even with a comment that names InnoDB', () => {
  const table = (options: string): string => `CREATE TABLE \`t\` (\n  \`a\` int\n) ${options}`;
  assert.ok(sufficesAfter('CREATE TABLE t', made('table t', table('ENGINE=InnoDB DEFAULT CHARSET=utf8mb4'))));
  assert.ok(
    sufficesAfter('DROP TABLE t', {
      isSingle: true,
      before: 'a',
      changes: [{ object: 'table t', found: table('ENGINE=MyISAM') }],
    }),
  );
  assert.ok(sufficesAfter('CREATE VIEW v', made('view v', 'VIEW_DEFINITION: select 1')));
  assert.ok(
    !sufficesAfter('CREATE TABLE t', made('table t', table("ENGINE=MyISAM COMMENT=') ENGINE=InnoDB'"))),
  );
  assert.ok(!sufficesAfter('CREATE TABLE t', made('table t', table('ENGINE=Aria'))));
  assert.ok(!sufficesAfter('CREATE TABLE t', made('table t', table('DEFAULT CHARSET=utf8mb4'))));
});

test('an unknown statement may have created any table, but a setting or DML has not', () => {
  assert.ok(!sufficesAfter('CREATE TABLE t', { before: 'a' }));
  assert.ok(!sufficesAfter('CREATE TABLE t', { before: 'a', isSingle: true }));
  assert.ok(!sufficesAfter('CALL p()', { before: 'a', after: 'a', isSingle: false, changes: [] }));
  assert.ok(sufficesAfter(insert, { before: 'a' }));
  assert.ok(sufficesAfter('SET @two = 2', { before: 'a', after: 'a', isSingle: false, changes: [] }));
});

test('DML that may reach another database needs a commit before it', () => {
  const commits = new OwnCommits(plain);
  assert.ok(commits.suffices('INSERT INTO app.t SELECT * FROM old.t'));
  for (const sql of ['INSERT INTO log.t VALUES (1)', 'UPDATE t SET a = other.next_number()'])
    assert.ok(!commits.suffices(sql), sql);
  const object = 'trigger t_log';
  const text = 'ACTION_STATEMENT: insert into log.t values (1)\nACTION_TIMING: AFTER';
  assert.ok(!new OwnCommits({ ...plain, objects: new Map([[object, text]]) }).suffices(insert));
  assert.ok(!sufficesAfter('CREATE TRIGGER t_log', made(object, text)));
});
