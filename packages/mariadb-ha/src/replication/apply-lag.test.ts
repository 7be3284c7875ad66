import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApplyLag } from './apply-lag.ts';

test('the lag counts from when the oldest unapplied transaction was received', () => {
  const lag = new ApplyLag();
  assert.equal(lag.note({ received: 11, applied: 10 }, 0), 0);
  assert.equal(lag.note({ received: 40, applied: 10 }, 9_000), 9);
  assert.equal(lag.note({ received: 60, applied: 10 }, 12_000), 12);
  assert.equal(lag.note({ received: 60, applied: 20 }, 13_000), 4);
  assert.equal(lag.note({ received: 60, applied: 60 }, 14_000), 0);
});
