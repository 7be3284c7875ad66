import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SchedulingDelay, timeoutsFor } from './timeouts.ts';

test('the timeout doubles with each failover that has not helped, and with the scheduling delay, up to a limit', () => {
  const after = (failovers: number, delay = 0): number => timeoutsFor(2_000, failovers, delay).current;
  assert.deepEqual(
    [0, 1, 2, 3, 20].map((failovers) => after(failovers)),
    [2_000, 2_000, 4_000, 8_000, 32_000],
  );
  assert.deepEqual(
    [30, 200, 9_000].map((delay) => after(0, delay)),
    [2_000, 8_000, 32_000],
  );
  assert.equal(timeoutsFor(60_000, 9, 9_000).current, 60_000);
});

test('a single freeze is not an overload, and an overload is forgotten after it ends', () => {
  const delay = new SchedulingDelay();
  delay.note(6_000, 0);
  assert.equal(delay.recent, 0);
  for (const at of [100, 200]) delay.note(300, at);
  assert.equal(delay.recent, 300);
  delay.note(1, 31_000);
  assert.equal(delay.recent, 0);
});
