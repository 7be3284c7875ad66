import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeVerification } from './describe-verification.ts';
import { Judge, type Finding } from './judge-findings.ts';

const FINDINGS: readonly Finding[] = [
  { kind: 'rows', object: 'orders', table: 'orders', detail: '' },
  { kind: 'unlocked rows', object: 'counts', table: 'counts', detail: '' },
  { kind: 'sequence', object: 'numbers', table: 'numbers', detail: '' },
  { kind: 'definition', object: 'audit', detail: '' },
];

function verdictAfter(schemaChange: string | undefined, ...tables: string[]): string[] {
  const judge = new Judge(FINDINGS, 'shop');
  judge.see({ schemaChange, tables: new Set(tables) });
  const { differing, unsettled } = judge.verdict;
  return [differing, unsettled].map((found) => found.map(({ object }) => object).join());
}

test('writes excuse only what has no snapshot', () => {
  assert.deepEqual(verdictAfter(undefined, 'shop.orders', 'other.counts'), [
    'orders,counts,numbers,audit',
    '',
  ]);
  assert.deepEqual(verdictAfter(undefined, 'shop.counts', 'shop.numbers'), ['orders,audit', 'counts']);
});

test('a schema change excuses definitions, and the rows of only the tables that it names', () => {
  assert.deepEqual(verdictAfter('TRUNCATE old_orders'), ['orders,counts,numbers', 'audit']);
  assert.deepEqual(verdictAfter('RENAME TABLE a TO `orders`'), ['counts,numbers', 'orders,audit']);
  assert.deepEqual(verdictAfter("XA COMMIT X'61',X'',1"), ['orders,counts,numbers,audit', '']);
});

test('only a restore that equals the live data is called verified', () => {
  const said = (more: object): string => describeVerification({ time: 2, tables: 1, ...more }).join(' ');
  assert.match(said({ verifiedAt: 2 }), /^Verified/);
  for (const other of [
    {},
    { verifiedAt: 1, uncompared: ['it'] },
    { problem: 'differs', differences: ['orders'] },
  ])
    assert.doesNotMatch(said(other), /verified/i);
});
