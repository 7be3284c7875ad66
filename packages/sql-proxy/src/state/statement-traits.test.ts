import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { inSoak } from '@holdfast/testing/soak';
import { parseKill, softened } from '../kill-text.ts';
import { explainable } from '../statistics/examine-statement.ts';
import { masked } from './mask.ts';
import { readsIn } from './result-reads.ts';
import { traitsOf } from './statement-traits.ts';

const kinds = (sql: string): string =>
  traitsOf(sql, true)
    .statements.map(({ kind }) => kind)
    .join();

test('the settings that drivers and frameworks send can be repeated on another server', () => {
  for (const sql of [
    "set sql_mode=CONCAT(@@sql_mode,',STRICT_TRANS_TABLES'),session_track_system_variables = CONCAT(@@global.session_track_system_variables,',tx_isolation'),NAMES utf8mb4",
    "SET NAMES utf8mb4,  @@SESSION.sql_mode = CONCAT(CONCAT(@@sql_mode, ',STRICT_ALL_TABLES'), ',NO_AUTO_VALUE_ON_ZERO'),  @@SESSION.wait_timeout = 2147483",
    "SET sql_mode=(SELECT REPLACE(@@sql_mode,'ONLY_FULL_GROUP_BY',''))",
    'SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED',
    '/*!40101 SET character_set_results = NULL */;',
    'use `shop`',
    "SET time_zone = 'Europe/Bucharest', @current_user = 7 /* charges */",
  ])
    assert.equal(kinds(sql), 'setting', sql);
  for (const sql of [
    'SET time_zone = f()',
    'SET time_zone = @zone',
    'SET ROLE r',
    'SET time_zone = (SELECT z FROM t)',
    'SET STATEMENT a = 1 FOR SET b = 2',
    'SET @@tx_read_only = 1',
    'SET GLOBAL time_zone = DEFAULT',
    'SET @a = 1, sql_mode = @b',
  ])
    assert.equal(kinds(sql), 'other-setting', sql);
  for (const sql of ['SET @a = CURRENT_TIMESTAMP', 'SET @a = @a + 1, @b = 2', 'SET @a = NEXT VALUE FOR s'])
    assert.deepEqual([kinds(sql), traitsOf(sql, true).isSuspect], ['other', true], sql);
});

test('only code counts, and the semicolons of a program do not divide it', () => {
  assert.deepEqual(
    traitsOf(`/* GET_LOCK( */ INSERT INTO t VALUES ('a@b; COMMIT', "@x") -- @y`, true).isSuspect,
    false,
  );
  assert.equal(traitsOf(String.raw`SELECT '\', @a := 1`, false).isSuspect, true);
  assert.equal(traitsOf('SELECT 1 INTO@a', true).isSuspect, true);
  assert.equal(kinds('SELECT 1; COMMIT'), 'select,commit');
  assert.equal(kinds('CREATE PROCEDURE p() BEGIN DO 0; SET autocommit = 0; END'), 'program');
  assert.equal(kinds(`EXECUTE IMMEDIATE 'LOCK TABLES t READ'`), 'program');
  // In GBK, the backslash is the second half of a character, and the string ends there.
  assert.equal(traitsOf(`SELECT '\u00BF\\', @a := 1 -- '`, true).isSuspect, true);
});

test('every kill becomes soft, and nothing else changes', () => {
  const soft = (sql: string): string => softened(sql, true, (id) => id + 1).replaceAll(/ +/g, ' ');
  assert.equal(soft(`SELECT 'KILL 1'; kill hard query 5`), `SELECT 'KILL 1'; KILL SOFT query 6`);
  assert.equal(soft('KILL QUERY ID 5'), 'KILL SOFT QUERY ID 5');
  assert.equal(soft('KILL USER u'), 'KILL SOFT USER u');
  assert.equal(soft('BEGIN NOT ATOMIC KILL 1 + 1; END'), 'BEGIN NOT ATOMIC KILL SOFT 1 + 1; END');
});

test('no text costs more than linear time', () => {
  const fillers = [
    ' ',
    '1',
    'a',
    '_',
    '@',
    '(',
    ',',
    ';',
    'a;',
    '; ',
    "'",
    "''",
    '`',
    '/**/',
    ', a ',
    ' kill ',
    ' for update ',
    ' show ',
    'execute ',
  ];
  const starts = [
    'UPDATE ',
    'DELETE FROM ',
    'SELECT 1 FROM t ',
    'SET ',
    'SET @a = ',
    'SET sql_mode = ',
    'SET STATEMENT ',
    'CREATE ',
    'BEGIN ',
    'KILL ',
    'DO found_rows',
  ];
  for (const start of starts)
    for (const filler of fillers)
      for (const size of [16_000, inSoak(250_000, 50_000)]) {
        const sql = `${start}${filler.repeat(size / filler.length)}@!`;
        const before = process.cpuUsage();
        void [
          traitsOf(sql, true),
          explainable(sql, true),
          parseKill(sql, true),
          softened(sql, true, Number),
          readsIn(sql),
        ];
        // This is CPU time, which a busy machine does not stretch much. A quadratic pattern needs a hundred times as much.
        assert.ok(process.cpuUsage(before).user < 8 * size + 200_000, JSON.stringify([start, filler, size]));
      }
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
