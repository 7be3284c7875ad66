import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isAtomicSchemaChange, readsSession, statementRefusal, setsSession } from './allowed-statement.ts';

test('statements that take the transaction or the tables away from the migrator are refused', () => {
  for (const sql of [
    'commit',
    'ROLLBACK',
    'BEGIN',
    'begin work',
    'START /* x */ TRANSACTION',
    'SAVEPOINT a',
    'XA START "x"',
    'SET autocommit = 0',
    'SET @@autocommit = 0',
    'SET @@session.autocommit = 0',
    'SET SESSION TRANSACTION READ ONLY',
    'SET TRANSACTION ISOLATION LEVEL SERIALIZABLE',
    '/*!40000 COMMIT */',
    'LOCK TABLES t WRITE',
    'UNLOCK TABLES',
    'USE other',
    'SET NAMES utf8mb4, autocommit = 0',
    "SET sql_mode = CONCAT(@@sql_mode, ',ANSI'), SESSION sql_log_bin = 0",
    'SET @@session.wsrep_on = OFF',
    'SET completion_type = CHAIN',
    'SET STATEMENT max_statement_time = 5 FOR COMMIT',
    'FLUSH TABLES WITH READ LOCK',
    'FLUSH LOCAL TABLES a, b FOR EXPORT',
    'BACKUP STAGE START',
    'CREATE DATABASE IF NOT EXISTS other',
    'create or replace schema other',
    'DROP DATABASE other',
    'source other.sql',
    String.raw`/*M!999999\- enable the sandbox mode */ COMMIT`,
    '/*!80000 CREATE */ COMMIT',
    '/*M!110400 CREATE */ COMMIT',
  ]) {
    assert.ok(statementRefusal(sql) !== undefined, sql);
  }
});

test('a file that only a client could read is refused, one that the server reads is not', () => {
  for (const sql of [
    "LOAD DATA LOCAL INFILE 'a.csv' INTO TABLE t",
    "load xml concurrent local infile 'a.xml' into table t",
    "/*!50000 LOAD DATA */ LOW_PRIORITY LOCAL INFILE 'a.csv' INTO TABLE t",
  ])
    assert.match(statementRefusal(sql) ?? '', /^a local file is not part of the migration/, sql);
  assert.equal(statementRefusal("LOAD DATA INFILE '/srv/a.csv' INTO TABLE t"), undefined);
});

test('a function that reports on the previous statement needs that statement in the same body', () => {
  for (const sql of ['SET @n = ROW_COUNT()', 'INSERT INTO t SELECT found_rows ()'])
    assert.match(statementRefusal(sql) ?? '', /would report on the journal.* BEGIN NOT ATOMIC/, sql);
  for (const sql of [
    'BEGIN NOT ATOMIC DELETE FROM t; SET @n = ROW_COUNT(); END',
    'CREATE PROCEDURE p() BEGIN DELETE FROM t; SELECT ROW_COUNT(); END',
    "INSERT INTO t VALUES ('ROW_COUNT()')",
    'INSERT INTO t VALUES (LAST_INSERT_ID())',
  ])
    assert.equal(statementRefusal(sql), undefined, sql);
});

test('other statements are not refused', () => {
  for (const sql of [
    'BEGIN NOT ATOMIC SELECT 1; END',
    'SET NAMES utf8mb4',
    'SET @commit = 1',
    'SET @autocommit = 0, sql_mode = "autocommit"',
    "SET STATEMENT sql_mode = '' FOR SELECT 1",
    "SET sql_mode = 'ANSI_QUOTES'",
    'ALTER DATABASE CHARACTER SET utf8mb4',
    'FLUSH TABLES a, b',
    'CREATE TABLE source (id INT)',
    'CREATE TABLE lock_tables (id INT)',
    "INSERT INTO t VALUES ('COMMIT')",
  ]) {
    assert.equal(statementRefusal(sql), undefined, sql);
  }
});

test('only a change of one object counts as atomic and visible', () => {
  for (const sql of [
    'CREATE TABLE a (b INT)',
    'create table if not exists a (b int, c int)',
    'CREATE INDEX i ON t (a, b)',
    'CREATE VIEW v AS SELECT 1',
    'ALTER TABLE t ADD a INT, ADD b INT',
    'DROP TABLE t',
    'DROP INDEX i ON t',
    'RENAME TABLE a TO b',
    '/*!50001 CREATE VIEW v AS SELECT 1 */',
  ]) {
    assert.ok(isAtomicSchemaChange(sql), sql);
  }
  for (const sql of [
    'DROP TABLE a, b',
    'RENAME TABLE a TO c, b TO a, c TO b',
    'CREATE OR REPLACE TABLE t (a INT)',
    'CREATE TABLE t SELECT * FROM u',
    'CREATE TEMPORARY TABLE t (a INT)',
    'ALTER TABLE t EXCHANGE PARTITION p WITH TABLE u',
    'ALTER SEQUENCE s RESTART 1',
    'TRUNCATE t',
    'GRANT SELECT ON a.* TO b',
    'CALL p()',
    'BEGIN NOT ATOMIC DROP TABLE t; END',
    'INSERT INTO t VALUES (1)',
  ]) {
    assert.ok(!isAtomicSchemaChange(sql), sql);
  }
});

test('statements that set or read session state are recognized', () => {
  assert.ok(setsSession('SET NAMES utf8'));
  assert.ok(setsSession('SET @a = 1, sql_mode = ""'));
  assert.ok(setsSession(String.raw`/*M!999999\- enable the sandbox mode */ /*!40101 SET @a = @@b */`));
  assert.ok(setsSession('SET ROLE admin'));
  assert.ok(!setsSession('SET GLOBAL x = 1'));
  assert.ok(readsSession('INSERT INTO t VALUES (@id)'));
  assert.ok(readsSession('INSERT INTO t VALUES (LAST_INSERT_ID())'));
  assert.ok(!readsSession('SELECT @@sql_mode'));
  assert.ok(!readsSession("INSERT INTO t VALUES ('me@example.org')"));
});
