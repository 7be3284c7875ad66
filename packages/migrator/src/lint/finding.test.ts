import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MigrationStep } from '../shadow/dry-run.ts';
import { findingOf } from './finding.ts';

const step = (phase: string): MigrationStep =>
  ({
    file: { file: 'V2__x.sql', phase },
    statement: { line: 1, sql: 'x', allowances: [] },
  }) as unknown as MigrationStep;

test('a contract migration is not advised to use a contract migration', () => {
  const found = { rule: 'breaks-statement', code: 1054 } as const;
  assert.match(findingOf(step('expand'), found).rewrite, /in a file with "-- holdfast: contract"/);
  assert.equal(findingOf(step('contract'), found).severity, 'warning');
  assert.match(findingOf(step('contract'), found).rewrite, /^nothing, if/);
  assert.match(findingOf(step('contract'), { rule: 'fails' }).rewrite, /^correct/);
});
