import assert from 'node:assert/strict';
import { test } from 'node:test';
import { excerpt } from './excerpt.ts';

const lines = (count: number, text: string): string[] =>
  Array.from({ length: count }, (_, at) => `${text}${at}`);

test('an excerpt has the error, whether it comes first, last, or between progress and a stack', () => {
  const progress = lines(50, 'step ');
  const stack = lines(100, "/app/a.rb:1:in `run' ");
  for (const output of [
    ['ERROR', ...progress],
    [...progress, 'ERROR'],
    [...progress, 'ERROR', ...stack, 'Tasks: TOP'],
  ]) {
    const shown = excerpt(output.join('\n')).split('\n');
    assert.ok(shown.includes('ERROR') && shown.length < 22, shown.join('\n'));
    assert.deepEqual([shown[0], shown.at(-1)], [output[0], output.at(-1)]);
  }
  assert.equal(excerpt('a\n  at b\n  at c\n  at d\n  at e\n'), 'a\n  at b\n  at c\n  at d\n  at e');
});
