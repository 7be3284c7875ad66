import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UserError } from '@holdfast/base';
import type { AppSpec } from '@holdfast/spec';
import { releaseBefore, rollbackBlocker, withImages } from './releases.ts';

const spec = { name: 'shop', services: { web: { image: 'web:1', stop: '5s' }, api: { image: 'api:1' } } };

test('only the named images change', () => {
  assert.deepEqual(withImages(spec, { web: 'web:2' }), {
    name: 'shop',
    services: { web: { image: 'web:2', stop: '5s' }, api: { image: 'api:1' } },
  });
});

test('the migrations image can be changed if there is one', () => {
  const migrating = { ...spec, migrations: { image: 'migrations:1' } };
  assert.deepEqual(withImages(migrating, { migrations: 'migrations:2' }), {
    ...spec,
    migrations: { image: 'migrations:2' },
  });
  assert.throws(() => withImages(spec, { migrations: 'x:2' }), UserError);
});

test('an unknown service is refused', () => {
  assert.throws(
    () => withImages(spec, { wbe: 'x' }),
    new UserError('there is no service "wbe"; there are web, api'),
  );
});

const past = (image: string): { at: string; spec: AppSpec } => ({
  at: image,
  spec: { name: 'shop', services: { web: { image } } },
});

test('a rollback returns to the previous known good spec', () => {
  const history = [past('a'), past('b'), past('c')];
  assert.equal(releaseBefore(history, past('c').spec)?.at, 'b');
  assert.equal(releaseBefore(history, past('a').spec), undefined);
});

test('a spec that never became ready rolls back to the last one that did', () => {
  assert.equal(releaseBefore([past('a'), past('b')], past('nope').spec)?.at, 'b');
  assert.equal(releaseBefore([], past('nope').spec), undefined);
});

test('rolling back twice returns to the start', () => {
  const history = [past('a'), past('b'), past('a')];
  assert.equal(releaseBefore(history, past('a').spec)?.at, 'b');
});

test('a rollback to other migrations is refused once the contract is applied', () => {
  const past = { migrations: { image: 'files:1' } };
  const spec = { migrations: { image: 'files:2' } };
  const after = (state: string): object => ({ migrations: { contract: { state, files: ['V5__less.sql'] } } });
  assert.match(
    rollbackBlocker(past, { spec, status: after('applied') }) ?? '',
    /^V5__less\.sql is applied, so/,
  );
  assert.equal(rollbackBlocker(past, { spec, status: after('pending') }), undefined);
  assert.equal(rollbackBlocker(past, { spec, status: {} }), undefined);
  assert.equal(
    rollbackBlocker(spec, { spec: { ...spec }, status: after('applied') }),
    undefined,
    'the same files',
  );
});
