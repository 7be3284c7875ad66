import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clockTimes } from './clock-times.ts';
import type { JournalRow } from '../journal/journal-row.ts';
import { parseMigrations } from '../files/source.ts';

function dependent(sql: string): boolean {
  const { files } = parseMigrations('m', [{ file: 'V1__x.sql', content: Buffer.from(sql) }]);
  const row = { version: '1', startedAt: new Date(5_000) } as JournalRow;
  return clockTimes(files, [row]).get('1') === 5;
}

test('a file that builds statements from the clock is replayed at its original time', () => {
  assert.ok(dependent("EXECUTE IMMEDIATE CONCAT('CREATE TABLE log_', YEAR(NOW()), ' (id INT)')"));
  assert.ok(dependent("SET @y = YEAR(CURRENT_DATE); PREPARE s FROM CONCAT('…', @y); EXECUTE s;"));
  assert.ok(dependent('CALL next_month();'));
});

test('any other file is not', () => {
  assert.ok(!dependent('CREATE TABLE t (at DATETIME DEFAULT NOW())'));
  assert.ok(!dependent("EXECUTE IMMEDIATE 'CREATE TABLE t (id INT)'"));
});
