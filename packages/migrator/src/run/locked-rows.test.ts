import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explainable, mostLocked, type PlanLine } from './locked-rows.ts';

const members = { table: 'members', rows: 1_000_000, bytes: 100_000_000 };
const reading = { named: [members], isLive: true, limit: Infinity, large: { fromBytes: 20_000_000 } };
const line = (overrides: Partial<PlanLine>): PlanLine => ({
  select_type: 'SIMPLE',
  table: 'members',
  type: 'ALL',
  possible_keys: null,
  rows: 1,
  Extra: '',
  ...overrides,
});

test("the number of locked rows comes from the live server's plan", () => {
  assert.deepEqual(mostLocked([line({ table: 'm', rows: '900000' })], reading), {
    ...members,
    rows: 900_000,
    bytes: 90_000_000,
  });
  assert.equal(mostLocked([line({ type: 'range', rows: '1000' })], reading), undefined);
  assert.equal(mostLocked([line({ rows: '900000' })], { ...reading, limit: 1_000 }), undefined);
  assert.equal(mostLocked([line({ select_type: 'INSERT', rows: null })], reading), undefined);
});

test('on a shadow, whose tables are empty, all rows count if no index is usable', () => {
  const onShadow = { ...reading, isLive: false };
  assert.deepEqual(mostLocked([line({})], onShadow), members);
  assert.deepEqual(
    mostLocked([line({ table: null, type: null, Extra: 'Deleting all rows' })], onShadow),
    members,
  );
  assert.equal(mostLocked([line({ type: 'range', possible_keys: 'PRIMARY' })], onShadow), undefined);
});

test('for CREATE TABLE ... SELECT the query is explained', () => {
  assert.equal(explainable('CREATE TABLE a (id INT) AS SELECT 1'), 'SELECT 1');
  assert.equal(explainable('CREATE TABLE a AS (SELECT 1)'), '(SELECT 1)');
  assert.equal(
    explainable('SET STATEMENT max_statement_time = 0 FOR DELETE FROM a')?.trim(),
    'DELETE FROM a',
  );
  assert.equal(explainable('CREATE TABLE a (id INT)'), undefined);
  assert.equal(explainable('ALTER TABLE a FORCE'), undefined);
});
