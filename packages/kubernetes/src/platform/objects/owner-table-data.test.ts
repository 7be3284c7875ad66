import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeTableText, HISTORY_KEY, TABLE_KEY } from '@holdfast/router/plan';
import { equallyWeighted, parseHistoryText } from '@holdfast/router/tables';
import { steadyTable } from '@holdfast/router/testing';
import { ownersData } from './owner-table-data.ts';

const first = steadyTable(undefined, 'login', equallyWeighted(['login-a']));
const second = steadyTable(first, 'login', equallyWeighted(['login-a', 'login-b']));

test('a table is published together with its history', () => {
  const before = ownersData(undefined, { table: first, at: 1, reason: '1 owners' });
  const after = ownersData(before, { table: second, at: 2, reason: '2 owners' });
  assert.deepEqual(decodeTableText(after[TABLE_KEY] ?? '').owners, second.owners);
  const entries = parseHistoryText(after[HISTORY_KEY]).map(({ epoch, at, reason }) => [epoch, at, reason]);
  assert.deepEqual(entries, [
    [2, 2, '2 owners'],
    [1, 1, '1 owners'],
  ]);
});

test('corrupt data counts as missing', () => {
  const after = ownersData(
    { [TABLE_KEY]: 'x', [HISTORY_KEY]: '{' },
    { table: second, at: 2, reason: 'again' },
  );
  assert.deepEqual(parseHistoryText(after[HISTORY_KEY])[0]?.moved, 65_537);
});
