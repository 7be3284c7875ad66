import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fullVolume, volumeWarnings } from './volume-warning.ts';

test('a volume with almost no space is the likely cause of a failure, and a large one at the same percentage is not', () => {
  const cause = (size: number): string | undefined =>
    fullVolume('db', volumeWarnings({ size, used: 0.96 * size, free: 0.04 * size }));
  assert.match(cause(250e6) ?? '', /the volume of db is full/);
  assert.equal(cause(1e12), undefined);
});

test('a volume that is 80 % full gets a warning that says what to do', () => {
  assert.deepEqual(volumeWarnings({ size: 100, used: 79, free: 21 }), []);
  assert.match(String(volumeWarnings({ size: 100, used: 80, free: 20 })), /80 % full.*database\.storage/);
});

test('reserved blocks do not count as used, and a volume without a size gets no warning', () => {
  assert.deepEqual(volumeWarnings({ size: 100, used: 5, free: 10 }), []);
  assert.deepEqual(volumeWarnings({ size: 0, used: 0, free: 0 }), []);
  assert.deepEqual(volumeWarnings(undefined), []);
});
