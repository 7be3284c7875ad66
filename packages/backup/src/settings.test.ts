import assert from 'node:assert/strict';
import { test } from 'node:test';
import { settingsAt } from './settings.ts';

test("the endpoint is kept for another bucket of the same vendor, and never gets another vendor's token", () => {
  const own = { to: 's3://own', endpoint: 'https://store.example', region: 'auto', ca: 'PEM' };
  assert.deepEqual(settingsAt(own, 's3://other'), { ...own, to: 's3://other' });
  assert.deepEqual(settingsAt(own, 'gs://other'), { to: 'gs://other', ca: 'PEM' });
});
