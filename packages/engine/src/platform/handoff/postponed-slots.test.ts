import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PostponedSlots } from './postponed-slots.ts';

test('slots that were requested but not moved are postponed for a while', (t) => {
  let now = 0;
  t.mock.method(performance, 'now', () => now);
  const postponed = new PostponedSlots();
  postponed.note('login', [1, 2, 3], [2]);
  assert.deepEqual(postponed.of('login'), [1, 3]);
  assert.deepEqual(postponed.of('game'), []);
  now = 9_000;
  postponed.note('login', [4], []);
  assert.deepEqual(postponed.of('login'), [1, 3, 4]);
  now = 11_000;
  assert.deepEqual(postponed.of('login'), [4]);
});
