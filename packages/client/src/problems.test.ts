import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OUTAGE } from '@holdfast/engine/testing/statuses';
import { describeProblems } from './problems.ts';

test('a failed deployment names the cause first, and the command for it', () => {
  const text = describeProblems(OUTAGE, { context: 'prod' });
  assert.match(
    text,
    /^Not everything is ready:\n {2}database: no primary[^]*\nSee: holdfast database status --context prod$/,
  );
  assert.doesNotMatch(text, /frame|primary key/);
});
