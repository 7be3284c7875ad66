import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FileStatus } from '@holdfast/migrator';
import type { FileState, MigrationPhase } from '@holdfast/migrator/testing';
import { journalBlockers, statementBlocker } from './blockers.ts';

function blockersOf(files: readonly [FileState, MigrationPhase?][], isHeld = false): string {
  const statuses = files.map(([state, phase = 'expand'], index): FileStatus => {
    const version = String(index + 1);
    return { version, name: 'x', file: `V${version}__x.sql`, phase, state, applied: 0, problem: state };
  });
  return journalBlockers(statuses, isHeld).join('\n');
}

test('a replica may be one compatible release behind or ahead, or lack only a contract', () => {
  for (const state of ['applied', 'ahead', 'pending'] as const)
    assert.equal(blockersOf([['applied'], [state]]), '', state);
  for (const state of ['pending', 'failed', 'unfinished'] as const)
    assert.equal(blockersOf([['applied'], [state, 'contract']], true), '', state);
});

test('whatever would hold the migrations after a promotion is a blocker, with its fix', () => {
  assert.match(blockersOf([['missing']]), /missing\. Release the primary site's version here/);
  assert.match(blockersOf([['changed', 'contract']]), /changed\. Release/);
  assert.match(blockersOf([['applied'], ['failed']]), /V2__x.sql has failed at the primary site/);
  assert.match(blockersOf([['unfinished', 'backfill']]), /has not finished/);
  assert.match(blockersOf([['pending']], true), /holdfast migrate resume/);
  assert.match(blockersOf([['pending', 'contract'], ['pending']]), /V2__x.sql comes after the contract/);
});

test('a pending statement is a blocker unless its dry run shows that it succeeds with any rows', () => {
  const untried = { file: 'V2__x.sql', line: 1, phase: 'expand', statement: '' } as const;
  const tried = { ...untried, changes: [] };
  for (const sql of [
    'CREATE TABLE t (id INT PRIMARY KEY, a INT UNIQUE)',
    "ALTER TABLE t ADD `check` TEXT DEFAULT 'unique', ADD KEY (a)",
    'CREATE INDEX i ON t (a)',
    'CREATE VIEW v AS SELECT 1',
  ])
    assert.equal(statementBlocker(tried, sql), undefined, sql);
  for (const sql of [
    'CREATE UNIQUE INDEX i ON t (a)',
    'alter table t add foreign key (a) references u (id)',
    'ALTER TABLE t MODIFY a INT NOT NULL',
    'CREATE TABLE u (a INT UNIQUE) SELECT a FROM t',
    'INSERT INTO t VALUES (1)',
    'CALL p()',
  ])
    assert.match(statementBlocker(tried, sql) ?? '', /may fail on the existing rows/, sql);
  assert.match(statementBlocker(untried, 'DROP VIEW v', 'no server') ?? '', /no dry run \(no server/);
  assert.equal(statementBlocker({ ...untried, phase: 'contract' }, 'CALL p()'), undefined);
});
