import assert from 'node:assert/strict';
import { test } from 'node:test';
import { counted, listed, printable } from './format.ts';

test('a count of one is singular', () => {
  assert.deepEqual(
    [counted(0, 'session'), counted(1, 'session'), counted(2, 'child', 'children')],
    ['0 sessions', '1 session', '2 children'],
  );
});

test('names are listed in natural language, and long lists are counted', () => {
  assert.equal(listed(['a']), 'a');
  assert.equal(listed(['a', 'b', 'c']), 'a, b and c');
  assert.equal(listed(Array.from('abcdefgh')), 'a, b, c, d, e and 3 more');
});

test('control characters in a text do not reach the terminal', () => {
  assert.equal(printable('ann\u001b[2J\u009b1m é 日'), 'ann\\u{1b}[2J\\u{9b}1m é 日');
});
