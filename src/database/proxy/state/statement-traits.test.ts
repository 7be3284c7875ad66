import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { softened } from '../kill-text.ts';
import { masked } from './mask.ts';
import { SessionJournal } from './session-journal.ts';
import { traitsOf } from './statement-traits.ts';

const kinds = (sql: string): string =>
  traitsOf(sql, true)
    .statements.map(({ kind }) => kind)
    .join();

test('the settings that drivers and frameworks send can be repeated on another server', () => {
  for (const sql of [
    "set sql_mode=CONCAT(@@sql_mode,',STRICT_TRANS_TABLES'),session_track_system_variables = CONCAT(@@global.session_track_system_variables,',tx_isolation'),NAMES utf8mb4",
    "SET NAMES utf8mb4,  @@SESSION.sql_mode = CONCAT(CONCAT(@@sql_mode, ',STRICT_ALL_TABLES'), ',NO_AUTO_VALUE_ON_ZERO'),  @@SESSION.wait_timeout = 2147483",
    "set session_track_system_variables=CONCAT('a',IF(LOCATE('*',@@session_track_system_variables)>0 OR FIND_IN_SET('last_gtid',LOWER(REPLACE(@@session_track_system_variables,' ','')))>0,',last_gtid',''))",
    "SET sql_mode=(SELECT REPLACE(@@sql_mode,'ONLY_FULL_GROUP_BY',''))",
    'SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED',
    '/*!40101 SET character_set_results = NULL */;',
    'use `shop`',
  ])
    assert.equal(kinds(sql), 'setting', sql);
  for (const sql of [
    'SET time_zone = f()',
    'SET time_zone = @zone',
    'SET ROLE r',
    'SET time_zone = (SELECT z FROM t)',
    'SET STATEMENT a = 1 FOR SET b = 2',
  ])
    assert.equal(kinds(sql), 'other', sql);
});

test('only code counts, and the semicolons of a program do not divide it', () => {
  assert.deepEqual(
    traitsOf(`/* GET_LOCK( */ INSERT INTO t VALUES ('a@b; COMMIT', "\\"@x") -- @y`, true).isSuspect,
    false,
  );
  assert.equal(traitsOf(String.raw`SELECT '\', @a := 1`, false).isSuspect, true);
  assert.equal(traitsOf('SELECT 1 INTO@a', true).isSuspect, true);
  assert.equal(kinds('SELECT 1; COMMIT'), 'select,commit');
  assert.equal(kinds('CREATE PROCEDURE p() BEGIN DO 0; SET autocommit = 0; END'), 'program');
  assert.equal(kinds(`EXECUTE IMMEDIATE 'LOCK TABLES t READ'`), 'unmovable');
});

test('every kill becomes soft, and nothing else changes', () => {
  const soft = (sql: string): string => softened(sql, true, (id) => id + 1).replaceAll(/ +/g, ' ');
  assert.equal(soft(`SELECT 'KILL 1'; kill hard query 5`), `SELECT 'KILL 1'; KILL SOFT query 6`);
  assert.equal(soft('KILL QUERY ID 5'), 'KILL SOFT QUERY ID 5');
  assert.equal(soft('KILL USER u'), 'KILL SOFT USER u');
  assert.equal(soft('BEGIN NOT ATOMIC KILL 1 + 1; END'), 'BEGIN NOT ATOMIC KILL SOFT 1 + 1; END');
});

test("a pool's repeated settings do not fill the journal, but those that others depend on stay", () => {
  const journal = new SessionJournal();
  const record = (sql: string): void =>
    journal.record(traitsOf(sql, true).statements[0]?.setting ?? assert.fail(sql));
  for (const sql of ["SET sql_mode = 'A'", "SET lc_messages = IF(@@sql_mode = 'A', 'de_DE', 'en_US')"])
    record(sql);
  for (let n = 0; n < 500; n += 1)
    for (const sql of [`SET autocommit = ${n % 2}`, `USE d${n}`, `SET sql_mode = '${n}'`]) record(sql);
  assert.deepEqual(
    journal.entries.flatMap(({ setting }) => setting?.sql.slice(0, 20) ?? []),
    ["SET sql_mode = 'A'", 'SET lc_messages = IF', 'SET autocommit = 1', 'USE d499', "SET sql_mode = '499'"],
  );
});

test('any text has traits, and keeps its length when it is masked', async () => {
  const parts = fc.constantFrom(
    "'",
    '"',
    '`',
    '\\',
    '/*',
    '/*!',
    '/*M!100100',
    '*/',
    '-- ',
    '#',
    '\n',
    ';',
    '@',
    'SET ',
    'a',
    '=',
    '(',
    'KILL ',
  );
  await fc.assert(
    fc.property(fc.array(parts), fc.boolean(), (words, hasEscapes) => {
      assert.equal(masked(words.join(''), hasEscapes).length, words.join('').length);
      assert.ok(traitsOf(words.join(''), hasEscapes).statements.length <= words.length);
    }),
    { seed: 112, numRuns: 2_000 },
  );
});
