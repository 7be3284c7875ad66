import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ComparisonStatus } from '@holdfast/mariadb-ha/status';
import { healthConditions } from './health-conditions.ts';

function conditionOf(given?: Partial<ComparisonStatus>): string | undefined {
  const comparison = given && { comparison: { state: 'comparing' as const, differences: [], ...given } };
  const found = healthConditions({ database: { topology: 'galera', state: 'ready', ...comparison } }).find(
    ({ type }) => type === 'DatabaseConsistent',
  );
  return found && `${found.status} ${found.reason}: ${found.message}`;
}

test('the servers count as consistent only after a comparison, and stay so during the next one', () => {
  assert.equal(conditionOf(), undefined);
  assert.match(conditionOf({}) ?? '', /^Unknown Comparing/);
  assert.match(conditionOf({ state: 'equal', comparedAt: 1 }) ?? '', /^True Equal/);
  assert.equal(conditionOf({ comparedAt: 1 }), conditionOf({ state: 'equal', comparedAt: 1 }));
  assert.match(conditionOf({ comparedAt: 1, unverified: ['b'] }) ?? '', /^Unknown Comparing: .*: b$/);
  assert.equal(
    conditionOf({ state: 'failed', comparedAt: 1, problem: 'b is down' }),
    'Unknown Failed: b is down',
  );
});

test('a difference is named by server and table, without its keys', () => {
  const differences = ['a', 'a', 'b', 'c', 'd'].map((table) => ({
    server: 'db-2',
    table,
    kind: 'rows' as const,
    range: 'alice',
  }));
  assert.equal(
    conditionOf({ state: 'differs', differences }),
    'False Differs: db-2 differs from the primary in a, b, c and 1 more',
  );
  assert.match(
    conditionOf({ state: 'repairing', differences, problem: 'no room' }) ?? '',
    /^False Repairing: .*; no room$/,
  );
});
