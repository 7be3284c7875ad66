import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LatestOnly } from './latest-only.ts';

const PAUSE_MS = 1;

test('of the calls that arrive during a run, only the last is executed', async () => {
  const first = Promise.withResolvers<void>();
  const begun: number[] = [];
  const latest = new LatestOnly<number>(async (thing) => {
    begun.push(thing);
    if (thing === 1) await first.promise;
  }, PAUSE_MS);
  const taken = [1, 2, 3].map((thing) => latest.take('login', thing));
  // Another key does not wait.
  await latest.take('game', 4);
  assert.deepEqual(begun, [1, 4]);
  assert.equal(latest.isBusy('login'), true);
  first.resolve();
  await Promise.all(taken);
  assert.deepEqual(begun, [1, 4, 3]);
  await latest.take('login', 5);
  assert.deepEqual(begun, [1, 4, 3, 5]);
});

test('a failure rejects the callers that waited for it, and the next call still runs', async () => {
  const latest = new LatestOnly<string>((thing) => {
    return thing === 'bad' ? Promise.reject(new Error('no router')) : Promise.resolve();
  }, PAUSE_MS);
  const bad = latest.take('login', 'bad');
  const good = latest.take('login', 'good');
  await assert.rejects(bad, /no router/);
  await good;
});
