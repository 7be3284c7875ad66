import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { KubeObject } from '../kube-object.ts';
import { ObjectStore } from './object-store.ts';

function object(name: string, resourceVersion: string): KubeObject {
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata: { namespace: 'shop', name, resourceVersion } };
}

function recording(): { store: ObjectStore<KubeObject>; notified: string[]; errors: unknown[] } {
  const notified: string[] = [];
  const errors: unknown[] = [];
  const store = new ObjectStore<KubeObject>((error) => errors.push(error));
  store.onChange((key, now) => notified.push(`${key}=${now?.metadata.resourceVersion ?? 'gone'}`));
  return { store, notified, errors };
}

test('listeners are notified of a change once, after it is visible', () => {
  const { store, notified } = recording();
  store.onChange((key, now) => assert.equal(store.get(key), now));
  store.set(object('a', '1'));
  store.set(object('a', '1'));
  store.set(object('a', '2'));
  store.delete('shop/a');
  store.delete('shop/a');
  assert.deepEqual(notified, ['shop/a=1', 'shop/a=2', 'shop/a=gone']);
});

test('a full list notifies listeners of the differences only', () => {
  const { store, notified } = recording();
  store.replaceAll([object('a', '1'), object('b', '1'), object('c', '1')]);
  notified.length = 0;
  store.replaceAll([object('b', '1'), object('c', '2'), object('d', '1')]);
  assert.deepEqual(notified, ['shop/a=gone', 'shop/c=2', 'shop/d=1']);
});

test('a listener that replays the notifications ends up with the same objects', async () => {
  const version = fc.integer({ min: 1, max: 3 }).map(String);
  const list = fc.uniqueArray(fc.tuple(fc.constantFrom('a', 'b', 'c', 'd'), version), {
    selector: ([name]) => name,
  });
  await fc.assert(
    fc.property(fc.array(list), (lists) => {
      const store = new ObjectStore<KubeObject>(() => assert.fail());
      const copy = new Map<string, KubeObject>();
      store.onChange((key, now) => {
        if (now === undefined) copy.delete(key);
        else copy.set(key, now);
      });
      for (const one of lists) store.replaceAll(one.map(([name, version]) => object(name, version)));
      const sorted = (objects: Iterable<KubeObject>): string[] =>
        [...objects].map(({ metadata }) => `${metadata.name}${metadata.resourceVersion ?? ''}`).sort();
      assert.deepEqual(sorted(copy.values()), sorted(store.all()));
    }),
  );
});

test('a listener that throws is reported, and the others are still notified', () => {
  const { store, notified, errors } = recording();
  store.onChange(() => {
    throw new Error('broken listener');
  });
  const later: string[] = [];
  store.onChange((key) => later.push(key));
  store.set(object('a', '1'));
  assert.deepEqual([notified, later], [['shop/a=1'], ['shop/a']]);
  assert.match(String(errors[0]), /broken listener/);
});

test('an unsubscribed listener is not notified', () => {
  const { store } = recording();
  const end = store.onChange(() => assert.fail());
  end();
  store.set(object('a', '1'));
});

test('a snapshot is not affected by later changes', () => {
  const a = object('a', '1');
  const b = object('b', '1');
  const changes: readonly ((store: ObjectStore<KubeObject>) => void)[] = [
    (store) => store.set(object('a', '2')),
    (store) => store.delete('shop/a'),
    (store) => store.replaceAll([b]),
  ];
  for (const change of changes) {
    const { store } = recording();
    store.set(a);
    const snapshot = store.snapshot();
    change(store);
    store.set(b);
    assert.deepEqual([...snapshot.values()], [a]);
    assert.notEqual(store.snapshot().get('shop/a'), a);
  }
});

test('a full list keeps the objects that have not changed', () => {
  const { store } = recording();
  const known = object('a', '1');
  store.set(known);
  store.replaceAll([object('a', '1')]);
  assert.equal(store.get('shop/a'), known);
});
