import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { FULL, prepared, surroundings } from '../../test/simulation/rendered.ts';
import type { RenderContext } from './objects/application-objects.ts';
import type { Secret } from './observe/kinds.ts';
import { ReconcileCache } from './reconcile-cache.ts';

/** The Secret has every key, so that no value is generated. */
function stored(value: string): RenderContext['secret'] {
  const { objects } = prepared(new ReconcileCache().app(FULL));
  const keys = objects.flatMap(({ manifest }) => Object.keys(manifest['data'] ?? {}));
  const data = Object.fromEntries([...keys, 'password'].map((key) => [key, btoa(value)]));
  return (name): Secret => ({ apiVersion: 'v1', kind: 'Secret', metadata: { name }, data });
}

test('objects are rendered once, and again when any of their inputs changes', () => {
  const cache = new ReconcileCache();
  const app = cache.app(FULL);
  const secret = stored('one');
  const objects = (over: Partial<RenderContext>) =>
    cache.rendered(app, surroundings({ secret, ...over })).objects;
  const first = objects({});
  assert.ok(objects({}).every((object, at) => object === first[at]));
  const changes: Partial<RenderContext>[] = [
    { secret: stored('two') },
    { count: () => 4 },
    { deployed: () => ({}) },
    { restarts: { login: 1 } },
    { deleteData: true },
  ];
  for (const change of changes) {
    assert.deepEqual(objects({}), first);
    assert.deepEqual(objects(change), prepared(app, { secret, ...change }).objects);
    assert.notDeepEqual(objects(change), first);
  }
});

test('a generated secret that was not stored is not reused', () => {
  const cache = new ReconcileCache();
  const objects = (made: string) =>
    cache.rendered(cache.app(FULL), surroundings({ random: () => made })).objects;
  assert.notDeepEqual(objects('one'), objects('two'));
});

test('only the most recently used specs are kept', () => {
  const cache = new ReconcileCache(2);
  const app = (name: string) => cache.app({ ...FULL, name });
  const one = app('one');
  const two = app('two');
  assert.equal(app('one'), one);
  app('three');
  assert.equal(app('one'), one);
  assert.notEqual(app('two'), two);
});

test('the cache does not keep the snapshot that its objects were rendered from', async () => {
  const cache = new ReconcileCache();
  const app = cache.app(FULL);
  const render = (): WeakRef<object> => {
    const context = surroundings({ secret: stored('one') });
    cache.rendered(app, context);
    return new WeakRef(context);
  };
  const context = render();
  setFlagsFromString('--expose-gc');
  // V8 may hold an object for a while, as during a compilation in the background, so one collection proves no leak.
  for (let round = 0; round < 200 && context.deref() !== undefined; round += 1) {
    await setTimeout(25);
    (runInNewContext('gc') as NodeJS.GCFunction)();
  }
  assert.equal(context.deref(), undefined);
  assert.equal(cache.app(FULL), app);
});
