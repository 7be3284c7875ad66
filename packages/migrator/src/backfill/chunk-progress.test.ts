import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Statement } from '../files/migration-set.ts';
import {
  backfillStatus,
  describeBackfill,
  isProgressOf,
  parseProgress,
  type ChunkProgress,
} from './chunk-progress.ts';

const progress: ChunkProgress = {
  hash: 'h',
  table: 't',
  key: 'id',
  last: '42',
  rows: 1_000,
  total: 4_000,
  ms: 60_000,
};

test('the remaining time is estimated at the current pace, and is never negative', () => {
  assert.deepEqual(backfillStatus(progress), { rows: 1_000, total: 4_000, remainingMs: 180_000 });
  assert.deepEqual(backfillStatus({ ...progress, rows: 5_000 }), {
    rows: 5_000,
    total: 5_000,
    remainingMs: 0,
  });
  assert.deepEqual(backfillStatus({ ...progress, rows: 0 }), { rows: 0, total: 4_000 });
});

test('progress is described in one line', () => {
  const textFor = (remainingMs: number): string => describeBackfill({ rows: 1, total: 2, remainingMs });
  assert.equal(describeBackfill({ rows: 0, total: 2 }), '0 of about 2 rows');
  assert.equal(textFor(1_500), '1 of about 2 rows, about 2 s left');
  assert.equal(textFor(600_000), '1 of about 2 rows, about 10 min left');
  assert.equal(textFor(36_000_000), '1 of about 2 rows, about 10 h left');
});

test('progress applies only to the same statement, table and key', () => {
  const statement: Statement = { index: 1, sql: 'x', line: 1, hash: 'h', repeatable: false, allowances: [] };
  const backfill = { table: 't', key: 'id', rows: 5 };
  assert.equal(isProgressOf(progress, statement, backfill), true);
  assert.equal(isProgressOf(progress, { ...statement, hash: 'i' }, backfill), false);
  assert.equal(isProgressOf(progress, statement, { ...backfill, key: 'n' }), false);
  assert.equal(isProgressOf(progress, statement, { ...backfill, table: 'u' }), false);
});

test('valid stored progress is parsed, and nothing else', () => {
  assert.deepEqual(parseProgress(JSON.stringify(progress)), progress);
  assert.equal(parseProgress('{"hash'), undefined);
});
