import assert from 'node:assert/strict';
import { test } from 'node:test';
import { batchSize, BATCH_LIMITS, type BatchLimits } from './batch-size.ts';

const sizes = (place: BatchLimits): number[] =>
  [0, 10, 60, 200, 400, 1_000_000].map((sessions) => batchSize({ owned: 13_107, sessions }, place));

test('the fewer sessions an instance has, the larger the batch', () => {
  assert.deepEqual(sizes(BATCH_LIMITS.machine), [8_193, 8_193, 6_990, 2_097, 1_048, 1_024]);
});

test('on a cluster an instance with few sessions hands off all its slots in one batch', () => {
  assert.deepEqual(sizes(BATCH_LIMITS.cluster), [65_537, 41_942, 8_193, 8_193, 8_193, 8_193]);
});

test('an instance that has not reported its session count uses small batches', () => {
  assert.equal(batchSize({ owned: 13_107, sessions: undefined }, BATCH_LIMITS.machine), 1_024);
});
