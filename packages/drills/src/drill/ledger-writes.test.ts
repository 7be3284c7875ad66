import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Receipt } from '@holdfast/ledger/client';
import { brokenReceipts } from './ledger-writes.ts';

const numbered = (...numbers: number[]): Receipt[] =>
  numbers.map((seq) => ({ log: 'drill', seq, time: `at ${seq}`, key: `key ${seq}`, hash: `hash ${seq}` }));

test('an entry without a receipt is not a failure', () => {
  assert.deepEqual(brokenReceipts(numbered(4, 6), numbered(4, 5, 6, 7)), []);
});

test('a log that is shortened, has a gap, has given a number twice or has changed the order is caught', () => {
  assert.deepEqual(brokenReceipts(numbered(4, 5), numbered(4)), [5]);
  assert.deepEqual(brokenReceipts(numbered(4, 6), numbered(4, 6)), [6]);
  assert.deepEqual(
    brokenReceipts(
      numbered(4),
      numbered(4).map((entry) => ({ ...entry, key: 'another' })),
    ),
    [4],
  );
  assert.deepEqual(brokenReceipts(numbered(4, 6, 5), numbered(4, 5, 6)), [5]);
});
