import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withoutEmptiedMaps } from './emptied-maps.ts';

const spec = (web: object, more: object = {}) => ({
  name: 'shop',
  services: { web: { image: 'web:1', ...web } },
  ...more,
});

test('a map whose last key was removed is left out, and one that was always empty stays', () => {
  const live = spec({ env: { A: '1' } }, { networkPolicy: { enabled: true }, router: {} });
  assert.deepEqual(
    withoutEmptiedMaps(spec({ env: {} }, { networkPolicy: {}, router: {} }), live),
    spec({}, { router: {} }),
  );
});

test('an empty map stays where leaving it out would remove something', () => {
  const next = spec({}, { database: {} });
  assert.deepEqual(withoutEmptiedMaps(next, spec({}, { database: { topology: 'single' } })), next);
});
