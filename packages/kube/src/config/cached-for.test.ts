import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cachedFor } from './cached-for.ts';

function counting(): { make: () => Promise<number>; count: () => number } {
  let made = 0;
  return { make: () => Promise.resolve(++made), count: () => made };
}

test('a value is recomputed only when it has expired', async () => {
  let now = 0;
  const { make } = counting();
  const get = cachedFor(100, make, () => now);
  assert.equal(await get(), 1);
  now = 99;
  assert.equal(await get(), 1);
  now = 100;
  assert.equal(await get(), 2);
});

test('the expiry time can be derived from the value', async () => {
  let now = 0;
  const { make } = counting();
  const get = cachedFor(
    (value) => value * 10,
    make,
    () => now,
  );
  await get();
  now = 9;
  assert.equal(await get(), 1);
  now = 10;
  assert.equal(await get(), 2);
});

test('a fresh value bypasses the cache', async () => {
  const { make } = counting();
  const get = cachedFor(100, make, () => 0);
  await get();
  assert.equal(await get(true), 2);
  assert.equal(await get(), 2);
});

test('concurrent callers share one attempt', async () => {
  const { make, count } = counting();
  const get = cachedFor(100, make, () => 0);
  assert.deepEqual(await Promise.all([get(), get(), get(true)]), [1, 1, 1]);
  assert.equal(count(), 1);
});

test('a failed attempt is not cached', async () => {
  let broken = true;
  const get = cachedFor(100, () => (broken ? Promise.reject(new Error('no')) : Promise.resolve('yes')));
  await assert.rejects(get(), /no/);
  broken = false;
  assert.equal(await get(), 'yes');
});
