import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { JournalRow } from '../journal/journal-row.ts';
import type { MigrationFile } from '../files/migration-set.ts';
import { interruptedStatement, type LiveSchema } from './recovery.ts';
import { parseMigrations } from '../files/source.ts';

function fileOf(sql: string): MigrationFile {
  const [file] = parseMigrations('m', [{ file: 'V1__x.sql', content: Buffer.from(sql) }]).files;
  assert.ok(file);
  return file;
}

/** Returns the row of a file's first statement, begun and not finished. */
function rowOf(file: MigrationFile, change: Partial<JournalRow> = {}): JournalRow {
  return {
    version: file.version,
    statement: 1,
    name: file.name,
    hash: file.statements[0]?.hash ?? '',
    checksum: file.checksum,
    statements: file.statements.length,
    state: 'running',
    began: true,
    fingerprintBefore: 'before',
    fingerprintAfter: 'after',
    isSingle: true,
    epoch: 1,
    startedAt: new Date(0),
    finishedAt: undefined,
    durationMs: undefined,
    error: undefined,
    appliedBy: 'm@h',
    ...change,
  };
}

function live(fingerprint: string, change: Partial<LiveSchema> = {}): LiveSchema {
  return { fingerprint, objects: new Map(), notTransactional: [], ...change };
}

const alter = fileOf('ALTER TABLE t ADD x INT;');

function outcome(row: JournalRow, schema: LiveSchema, file = alter): string {
  const recovery = interruptedStatement(file, row, schema);
  return recovery.kind === 'unclear' ? recovery.reason : recovery.kind;
}

test('a single schema change is applied if the schema matches its after state, and not applied if it matches its before state', () => {
  assert.equal(outcome(rowOf(alter), live('after')), 'applied');
  assert.equal(outcome(rowOf(alter), live('before')), 'not-applied');
});

test("a schema that matches neither stops the run, with each object's expected and actual state", () => {
  const changes = [{ object: 'table t', expected: 'a\nnew', found: 'a' }];
  const neither = live('other', { changes, objects: new Map([['table t', 'a\nodd']]) });
  assert.match(
    outcome(rowOf(alter), neither),
    /neither the state before it nor the state after it[^]*- new[^]*\+ odd/,
  );
  const elsewhere = live('other', { changes, objects: new Map([['table t', 'a\nnew']]) });
  assert.match(
    outcome(rowOf(alter), elsewhere),
    /table t: matches the state after it[^]*another part of the schema/,
  );
});

test('a statement that leaves no trace or does several things is never judged by the schema', async () => {
  await fc.assert(
    fc.property(
      fc.constantFrom('before', 'after', 'other'),
      fc.constantFrom('before', 'after'),
      fc.constantFrom(true, false, undefined),
      (now, after, isSingle) => {
        const { isSingle: _, ...row } = rowOf(alter, { fingerprintAfter: after });
        const { kind } = interruptedStatement(
          alter,
          { ...row, ...(isSingle === undefined ? {} : { isSingle }) },
          live(now),
        );
        const isKnown = isSingle === true && after !== 'before' && now !== 'other';
        assert.equal(kind === 'unclear', !isKnown);
      },
    ),
  );
});

test('without a shadow a single change is judged by its keywords, and anything else not at all', () => {
  const { fingerprintAfter: _, ...row } = rowOf(alter);
  assert.equal(outcome(row, live('other')), 'applied');
  assert.equal(outcome(row, live('before')), 'not-applied');
  const call = fileOf('CALL p();');
  const { fingerprintAfter: __, ...called } = rowOf(call);
  assert.match(outcome(called, live('other'), call), /perhaps in several steps, and the schema has changed/);
});

test('a statement that never committed runs again, unless a table is non-transactional', () => {
  const row = rowOf(alter, { began: false });
  assert.equal(outcome(row, live('other')), 'not-applied');
  const kept = live('before', { notTransactional: ['log'] });
  assert.match(outcome(row, kept), /may have changed non-transactional tables \(log\)/);
});

test('a repeatable statement runs again whatever the schema is, unless it was edited', () => {
  const file = fileOf('-- holdfast: repeatable\nTRUNCATE TABLE t;');
  assert.equal(outcome(rowOf(file), live('other', { notTransactional: ['log'] }), file), 'not-applied');
  assert.match(outcome(rowOf(file, { hash: 'other' }), live('after'), file), /it has been edited since/);
});

test('a statement of an older release is left to the operator, with the repair command', () => {
  const reason = outcome(rowOf(alter, { epoch: 0 }), live('after'));
  assert.match(reason, /^V1__x\.sql:1: statement 1 .* an older release of Holdfast began it/);
  assert.match(reason, /migrate repair --applied V1:1 [^]*migrate repair --not-applied V1:1/);
});

test('an edited statement may replace a schema change that had no effect', () => {
  const edited = rowOf(alter, { hash: 'other' });
  assert.equal(outcome(edited, live('before')), 'not-applied');
  assert.match(outcome(edited, live('after')), /it has been edited since/);
  assert.match(outcome({ ...edited, isSingle: false }, live('before')), /it has been edited since/);
});

test('a DROP TABLE that leaves the schema unchanged dropped at most a temporary table, so it runs again', () => {
  const drop = fileOf('DROP TABLE t;');
  const row = rowOf(drop, { fingerprintAfter: 'before' });
  assert.equal(outcome(row, live('before'), drop), 'not-applied');
  assert.match(outcome(row, live('other'), drop), /leaves no trace/);
});

test("DDL in another database is never judged by this database's schema", () => {
  const { fingerprintAfter: _, ...row } = rowOf(alter);
  assert.match(outcome(row, live('before', { elsewhere: 'log.t' })), /shows no trace of log\.t/);
  assert.match(outcome(rowOf(alter), live('after', { elsewhere: 'log.t' })), /shows no trace of log\.t/);
});
