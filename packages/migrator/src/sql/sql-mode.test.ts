import assert from 'node:assert/strict';
import { test } from 'node:test';
import { usualEscapes } from '@holdfast/mariadb/sql';
import { choosesEscapes, escapesAfter } from './sql-mode.ts';

const none = { single: false, double: false };
const inSingle = { single: true, double: false };

test('a mode that an expression takes out or adds is read as the server reads it', () => {
  for (const [mode, before, after] of [
    ["REPLACE(@@sql_mode, 'NO_BACKSLASH_ESCAPES', '')", none, usualEscapes],
    ["REPLACE(REPLACE(@@SESSION.sql_mode, 'ANSI_QUOTES', ''), ',,', ',')", inSingle, usualEscapes],
    ["(SELECT REPLACE(@@sql_mode, 'ONLY_FULL_GROUP_BY', ''))", none, none],
    ["CONCAT(@@sql_mode, ',STRICT_ALL_TABLES')", none, none],
    ["CONCAT(REPLACE(@@sql_mode, 'no_backslash_escapes', ''), ',ANSI_QUOTES')", none, inSingle],
    ["CONCAT_WS(',', @@sql_mode, 'NO_BACKSLASH_ESCAPES')", usualEscapes, none],
    ['@old', none, usualEscapes],
  ] as const)
    assert.deepEqual(escapesAfter(`SET sql_mode = ${mode}`, before), after, mode);
});

test("only adding to the server's mode does not define the meaning of a backslash", () => {
  const mode = 'NO_BACKSLASH_ESCAPES';
  assert.ok(!choosesEscapes("SET sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES')", mode));
  assert.ok(choosesEscapes("SET sql_mode = REPLACE(@@sql_mode, 'NO_BACKSLASH_ESCAPES', '')", mode));
  assert.ok(choosesEscapes("SET sql_mode = ''", mode));
  assert.ok(!choosesEscapes('SET NAMES utf8mb4', mode));
});
