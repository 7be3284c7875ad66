import assert from 'node:assert/strict';
import { test } from 'node:test';
import { alterParts } from './alter-parts.ts';

test('an ALTER TABLE is divided at the commas between its changes', () => {
  const sql =
    "ALTER ONLINE TABLE IF EXISTS shop.`a,b` WAIT 5 ADD x DECIMAL(9,2) DEFAULT 1, ALGORITHM=COPY,\n ADD y ENUM('a,','b') COMMENT ','";
  assert.deepEqual(alterParts(sql), {
    head: 'ALTER ONLINE TABLE IF EXISTS shop.`a,b` WAIT 5',
    parts: ['ADD x DECIMAL(9,2) DEFAULT 1', "ADD y ENUM('a,','b') COMMENT ','"],
  });
  assert.deepEqual(alterParts('SET STATEMENT max_statement_time = 0 FOR ALTER TABLE t FORCE'), {
    head: 'ALTER TABLE t',
    parts: ['FORCE'],
  });
});

test('other statements have no such parts', () => {
  for (const sql of [
    'CREATE INDEX i ON t (a)',
    'ALTER VIEW v AS SELECT 1, 2',
    'ALTER TABLE t',
    'ALTER DATABASE CHARACTER SET utf8mb4',
  ])
    assert.equal(alterParts(sql), undefined, sql);
});
