import assert from 'node:assert/strict';
import { test } from 'node:test';
import { restartDelay, restartsIn } from './backoff.ts';

test('the first restart after a stable run is immediate, then the delay doubles up to its limit', () => {
  const delays = [0, 1, 2, 3, 7, 100].map((failures) => restartDelay(failures));
  assert.deepEqual(delays, [0, 500, 1_000, 2_000, 30_000, 30_000]);
});

test('a start is due when its delay is over, also when the clock was set back since', () => {
  const died = { since: 10_000, failures: 2 };
  const waits = [10_000, 10_900, 11_000, 20_000, 5_000].map((now) => restartsIn(died, now));
  assert.deepEqual(waits, [1_000, 100, 0, 0, 0]);
});
