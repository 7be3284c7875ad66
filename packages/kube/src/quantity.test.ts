import assert from 'node:assert/strict';
import { test } from 'node:test';
import { quantity } from './quantity.ts';

test('every Kubernetes notation of a quantity is parsed', () => {
  const texts = ['2', 2, '.5', '250m', '1500u', '20n', '3k', '1T', '1E', '12e6', '64Mi', '1.5Gi', '1Pi'];
  const numbers = [2, 2, 0.5, 0.25, 0.0015, 2e-8, 3e3, 1e12, 1e18, 12e6, 2 ** 26, 3 * 2 ** 29, 2 ** 50];
  assert.deepEqual(texts.map(quantity), numbers);
});

test('thousandths equal their decimal fraction', () => {
  for (let milli = 0; milli <= 4_000; milli += 1)
    assert.equal(quantity(`${milli}m`), quantity((milli / 1000).toFixed(3)));
});

test('an invalid quantity is undefined', () => {
  for (const value of [undefined, '', 'Gi', '1 Gi', '1GB', '1.2.3', '1constructor'])
    assert.equal(quantity(value), undefined);
});
