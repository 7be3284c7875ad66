import assert from 'node:assert/strict';
import { test } from 'node:test';
import { changesElsewhere, definesElsewhere } from './changes-elsewhere.ts';

const schema = new Map([
  ['trigger member_log', trigger('member', 'insert into audit.member values (new.id)')],
  ['trigger entry_log', trigger('entry', 'call note(new.id)')],
  ['procedure note', 'ROUTINE_DEFINITION: begin update audit.entry set n = 1; end\nIS_DETERMINISTIC: NO'],
  [
    'view old',
    'VIEW_DEFINITION: select `o`.`id` AS `id`,`o`.`a` AS `a` from `past`.`m` `o`\nCHECK_OPTION: NONE',
  ],
  ['view older', 'VIEW_DEFINITION: select `app`.`old`.`id` AS `id` from `app`.`old`\nCHECK_OPTION: NONE'],
]);

function trigger(table: string, sql: string): string {
  return `EVENT_OBJECT_TABLE: ${table}\nACTION_STATEMENT: ${sql}\nACTION_TIMING: AFTER`;
}

function reached(sql: string, ...before: string[]): string {
  const tables = changesElsewhere(sql, { database: 'app', schema, before });
  return [...new Set(tables.map(({ database, table }) => `${database}.${table}`))].join(' ');
}

test('a statement modifies the tables after INTO, before SET and after DELETE, but not those that it reads', () => {
  for (const [sql, expected] of [
    ['INSERT INTO log.t (a) SELECT a FROM other.b', 'log.t'],
    ['INSERT IGNORE `my log` . t VALUES (1.5)', 'my log.t'],
    ['/*!50000 REPLACE */ INTO -- into a.b\n log.t VALUES (1)', 'log.t'],
    ["LOAD DATA INFILE 'x.y' INTO TABLE log.t", 'log.t'],
    ['UPDATE t JOIN log.t AS l ON t.id = l.id SET l.a = t.a', 'log.t'],
    ['DELETE FROM log.t WHERE a.b = 1', 'log.t'],
    ['DELETE l FROM t, log.t l', 'log.t'],
    ['SELECT log.add_line(1)', 'log.add_line'],
    ['CALL log.add_line', 'log.add_line'],
    ["BEGIN NOT ATOMIC SELECT 1; INSERT INTO log.t VALUES (';'); END", 'log.t'],
    ['INSERT INTO APP.t SELECT * FROM log.t FOR UPDATE', ''],
    ["INSERT INTO t VALUES ('INSERT INTO log.t') ON DUPLICATE KEY UPDATE a = t.a", ''],
    ['SELECT REPLACE(t.a, 1, 2) INTO @a FROM log.t', ''],
  ] as const)
    assert.equal(reached(sql), expected, sql);
});

test('dynamic SQL modifies the tables that its pieces name, or an unknown table', () => {
  assert.equal(reached("EXECUTE IMMEDIATE 'INSERT INTO log.t VALUES (1)'"), 'log.t');
  assert.equal(
    reached('EXECUTE s', "SET @s = CONCAT('DELETE FROM ', 'log.t')", 'PREPARE s FROM @s'),
    'log.t',
  );
  assert.equal(reached("EXECUTE IMMEDIATE CONCAT('INSERT INTO ', @d, '.t VALUES (1)')"), '.t');
});

test('tables reached through triggers, routines and views count as modified too', () => {
  assert.equal(reached('INSERT INTO member VALUES (1)'), 'audit.member');
  assert.equal(reached('INSERT INTO entry VALUES (1)'), 'audit.entry');
  assert.equal(reached('INSERT INTO older VALUES (1)'), 'past.m');
  assert.equal(reached('INSERT INTO t SELECT id FROM older'), '');
});

test('a created, altered or dropped object belongs to the database that qualifies its name', () => {
  for (const [sql, expected] of [
    ['ALTER TABLE log.t ADD INDEX (a)', 'log.t'],
    ['DROP TABLE IF EXISTS `log`.t, u', 'log.t'],
    ['CREATE /* of all */ TABLE IF NOT EXISTS log.t (a INT)', 'log.t'],
    ['CREATE UNIQUE INDEX i ON log.t (a)', 'log.t'],
    ['CREATE DEFINER=`a`@`b.c` PROCEDURE log.p() SELECT 1', 'log.p'],
    ['CREATE TABLE t SELECT * FROM log.t', undefined],
    ['CREATE VIEW v AS SELECT t.a FROM log.t', undefined],
    ['ALTER TABLE t ADD FOREIGN KEY (a) REFERENCES log.t (a)', undefined],
    ['DROP TABLE app.t', undefined],
    ['INSERT INTO log.t VALUES (1)', undefined],
  ] as const)
    assert.equal(definesElsewhere(sql, 'app'), expected, sql);
});
