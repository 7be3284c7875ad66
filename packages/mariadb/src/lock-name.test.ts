import assert from 'node:assert/strict';
import { test } from 'node:test';
import { lockName } from './lock-name.ts';

test('databases whose long names share a prefix have separate locks with valid names', () => {
  const first = `${'customer_'.repeat(6)}1`;
  const second = `${'customer_'.repeat(6)}2`;
  assert.notEqual(lockName(first), lockName(second));
  assert.equal(lockName(first).length, 64);
});

test('the lock of a short name has the whole name', () => {
  assert.equal(lockName('shop'), 'holdfast_migration.shop');
});
