import assert from 'node:assert/strict';
import { test } from 'node:test';
import { folded } from './problem-text.ts';

test('folding keeps the start, the end and the advice, and leaves a short text alone', () => {
  assert.equal(
    folded('a\nb\nSee: holdfast logs\nc\nd\nError', 1),
    'a\n… 3 more lines, which --json shows\nSee: holdfast logs\nError',
  );
  assert.equal(folded('a\nb\nc', 1), 'a\nb\nc');
});
