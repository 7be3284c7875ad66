import assert from 'node:assert/strict';
import { test } from 'node:test';
import { draftOf, INVALID } from './draft.ts';

test('a value of the right type is kept as it was written, even if it breaks a bound', () => {
  const web = draftOf({ services: { web: { port: 'none', stop: '5s', instances: { max: 1_000 } } } })
    .services?.['web'];
  assert.deepEqual([web?.port, web?.stop, web?.instances?.max], ['none', '5s', 1_000]);
  assert.equal(web?.instances?.min, undefined);
});

test('a value of the wrong type still shows that its key was written', () => {
  const { name, routes, router, database } = draftOf({
    name: 5,
    routes: ['web'],
    router: { stripPrefix: '/api', port: null },
    database: { topology: 'cluster' },
  });
  assert.deepEqual([name, database?.topology], [INVALID, INVALID]);
  assert.deepEqual([routes, router?.stripPrefix, router?.port], [null, null, null]);
});

test('a map has neither unknown nor inherited keys', () => {
  const draft = draftOf({ nmae: 'shop', constructor: 1, services: {} });
  assert.deepEqual(Object.keys(draft), ['services']);
  assert.equal(draft.services?.['constructor'], undefined);
});
