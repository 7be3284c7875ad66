import assert from 'node:assert/strict';
import { test } from 'node:test';
import { progressLine } from './transfer-progress.ts';

test('progress has a percentage and an estimate only when the size is known', () => {
  assert.equal(progressLine(250e6, 1e9, 10_000), '250.0 MB of 1000.0 MB (25 %), 25.0 MB/s, about 30 s left');
  assert.equal(progressLine(250e6, undefined, 10_000), '250.0 MB, 25.0 MB/s');
  assert.equal(progressLine(1e9, 1e9, 40_000), '1000.0 MB read, finishing');
});
