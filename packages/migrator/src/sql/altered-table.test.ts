import assert from 'node:assert/strict';
import { test } from 'node:test';
import { alteredTable, chosenAlgorithm } from './altered-table.ts';

test("the altered table is found after the statement's keywords", () => {
  const names = [
    'ALTER TABLE members ADD a INT',
    'alter /* why */ online ignore table if exists `members` add a int',
    'ALTER TABLE app.members DROP a',
    'ALTER TABLE `app`.`members` FORCE',
    'CREATE UNIQUE INDEX IF NOT EXISTS by_name ON members (name)',
    'DROP INDEX by_name ON members',
    'SET STATEMENT max_statement_time = 0 FOR ALTER TABLE members FORCE',
    'ALTER TABLE "members" FORCE',
    'OPTIMIZE LOCAL TABLE members',
  ].map(alteredTable);
  assert.deepEqual(new Set(names), new Set(['members']));
});

test('other statements alter no table', () => {
  for (const sql of [
    'CREATE TABLE members (id INT)',
    'DROP TABLE members',
    'UPDATE members SET a = 1',
    'ALTER VIEW v AS SELECT 1',
  ])
    assert.equal(alteredTable(sql), undefined);
});

test('the algorithm that a statement chooses itself is recognized', () => {
  assert.deepEqual(
    [
      'ALTER TABLE members FORCE, ALGORITHM=COPY',
      "SET STATEMENT alter_algorithm = 'copy' FOR ALTER TABLE members FORCE",
      'CREATE INDEX a ON members (a) ALGORITHM NOCOPY',
      'ALTER TABLE members FORCE',
    ].map(chosenAlgorithm),
    ['COPY', 'COPY', 'NOCOPY', undefined],
  );
});
