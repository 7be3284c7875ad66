import assert from 'node:assert/strict';
import { test } from 'node:test';
import { chooseSeries } from './installed-series.ts';

const BOTH = ['10.11', '11.8'];

test('data keeps its series until the file names a newer one, and never goes back', () => {
  assert.equal(chooseSeries(BOTH, '10.11.19', undefined), '10.11');
  assert.equal(chooseSeries(BOTH, '10.11.19', '11.8'), '11.8');
  assert.equal(chooseSeries(BOTH, '11.8.9', undefined), '11.8');
  assert.equal(chooseSeries(BOTH, '11.8.9', '10.11'), '11.8');
});

test('new data gets the default series, or the one that the file names', () => {
  assert.equal(chooseSeries(BOTH, undefined, undefined), undefined);
  assert.equal(chooseSeries(BOTH, undefined, '10.11'), '10.11');
});

test('an upgrade to a series that the image lacks is refused, and a machine has no choice', () => {
  assert.throws(() => chooseSeries(BOTH, '10.11.19', '12.3'), /image has MariaDB 10\.11 and 11\.8/);
  assert.equal(chooseSeries([], '10.11.19', '12.3'), undefined);
});
