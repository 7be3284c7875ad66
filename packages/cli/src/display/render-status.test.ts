import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OUTAGE } from '@holdfast/engine/testing/statuses';
import { renderStatus } from './render-status.ts';

test('the status begins with the cause, folds long output, and only counts acknowledged warnings', () => {
  const text = renderStatus({ ...OUTAGE, acknowledge: ['no primary'] }, 0, (_, plain) => plain);
  assert.deepEqual(text.split('\n').slice(1, 9), [
    '  database: no primary has been elected yet',
    '    The database is down, so requests that need it fail.',
    '    Act: bring back db-2. The database then continues by itself. Check the host and the disk of each, and then its log: holdfast logs db-2',
    '    ↳ web-1: unready: /ready answers 500',
    '    ↳ db-2: node b does not answer',
    '    ↳ worker-1: dead: exit code 1',
    '    ↳ and 1 more symptom',
    '',
  ]);
  assert.doesNotMatch(text, /frame30|primary key|elected[^]*elected/);
  assert.match(text, /5 acknowledged warnings/);
});
