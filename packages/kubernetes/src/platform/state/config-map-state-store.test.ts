import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { ControllerState } from '@holdfast/engine/platform';
import type { KubeClient } from '@holdfast/kube';
import type { App } from '@holdfast/spec';
import { appFromData } from '@holdfast/spec/parse';
import { ConfigMapStateStore, historyOf, restartsOf, scaleOf } from './config-map-state-store.ts';
import type { AppObject, ConfigMap } from '../observe/kinds.ts';
import { stateEntryText } from './state-encoding.ts';

const NOW = Date.parse('2026-01-01T10:00:00Z');
const OWNER = { apiVersion: 'holdfast.dev/v1alpha1', kind: 'App', name: 'shop', uid: 'u' };

function spec(number: number): AppObject['spec'] {
  return {
    name: 'shop',
    services: { web: { image: `web:${String(number)}`, instances: { min: 2, max: 5 } } },
  };
}

function app(number: number, annotations: Record<string, string> = {}): AppObject {
  return {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'App',
    metadata: { name: 'shop', namespace: 'team', annotations },
    spec: spec(number),
  };
}

/** The state ConfigMap as the API server holds it, and reconciliations that use it. */
class Desk {
  memory: ConfigMap | undefined;
  readonly sent: string[] = [];

  store(object: AppObject): { readonly store: ConfigMapStateStore; readonly desired: App } {
    const keep = (how: string) => (map: ConfigMap) => {
      this.sent.push(`${how} ${map.metadata.resourceVersion ?? 'new'}`);
      this.memory = { ...map, metadata: { ...map.metadata, resourceVersion: String(this.sent.length) } };
      return Promise.resolve(map);
    };
    const client = { create: keep('create'), replace: keep('replace') } as unknown as KubeClient;
    const desired = appFromData(object.spec);
    const store = new ConfigMapStateStore({
      parse: appFromData,
      client,
      object,
      desired,
      memory: this.memory,
      owner: OWNER,
      now: () => NOW,
    });
    return { store, desired };
  }

  load(object: AppObject): Promise<ControllerState> {
    return this.store(object).store.load();
  }

  /** Saves the desired application under a key, and returns what the next reconciliation loads. */
  async save(object: AppObject, key: 'active' | 'accepted'): Promise<ControllerState> {
    const { store, desired } = this.store(object);
    await store.save({ ...(await store.load()), [key]: desired });
    return this.load(object);
  }
}

test('saved state is loaded by the next reconciliation as the same application', async () => {
  const desk = new Desk();
  const one = appFromData(spec(1));
  const two = appFromData(spec(2));
  assert.deepEqual(await desk.load(app(1)), { scale: {}, restarts: {} });
  assert.deepEqual((await desk.save(app(1), 'active')).active, one);
  await desk.save(app(1), 'accepted');
  const after = await desk.load(app(2));
  assert.deepEqual([after.active, after.accepted], [one, one]);
  assert.equal(after.active, after.accepted, 'one spec is one value');
  const { store, desired } = desk.store(app(1));
  assert.equal((await store.load()).active, desired, 'also when it is what is wanted');
  const next = await desk.save(app(2), 'active');
  assert.deepEqual([next.active, next.accepted], [two, one]);
});

test('every save has the version that it was decided on as its precondition', async () => {
  const desk = new Desk();
  await desk.save(app(1), 'active');
  await desk.save(app(1), 'accepted');
  await desk.save(app(2), 'active');
  assert.deepEqual(desk.sent, ['create new', 'replace 1', 'replace 2']);
});

test('a rejection applies only to the rejected spec', async () => {
  const desk = new Desk();
  await desk.save(app(1), 'accepted');
  const { store } = desk.store(app(2));
  await store.save({ ...(await store.load()), refused: 'too slow' });
  assert.equal((await desk.load(app(2))).refused, 'too slow');
  assert.equal((await desk.load(app(3))).refused, undefined);
});

test('the last known good specs are kept for rollback, without consecutive duplicates', async () => {
  const desk = new Desk();
  for (const number of [1, 1, 2, 3, 4, 5, 6, 6]) await desk.save(app(number), 'accepted');
  const history = historyOf(desk.memory);
  assert.deepEqual(
    history.map((release) => release.spec),
    [2, 3, 4, 5, 6].map(spec),
  );
  assert.equal(history[0]?.at, '2026-01-01T10:00:00.000Z');
});

/** Returns a spec of about this many bytes. */
function large(number: number, size: number, filling: (service: number) => string): AppObject['spec'] {
  const value = (index: number): { value: string } => ({ value: filling(index) });
  const env = Object.fromEntries(Array.from({ length: 100 }, (_, n) => [`V${String(n)}`, value(n)]));
  assert.ok(Math.abs(JSON.stringify(env).length - size) < size / 10);
  return { name: 'shop', services: { web: { image: `web:${String(number)}`, env } } };
}

async function afterReleases(count: number, specOf: (number: number) => AppObject['spec']): Promise<Desk> {
  const desk = new Desk();
  for (let number = 1; number <= count; number += 1) {
    const object = { ...app(number), spec: specOf(number) };
    await desk.save(object, 'active');
    assert.deepEqual((await desk.save(object, 'accepted')).accepted, appFromData(specOf(number)));
    const kept = Object.values(desk.memory?.data ?? {}).join('');
    assert.ok(Buffer.byteLength(kept) < 1_024 ** 2, `release ${String(number)}: ${String(kept.length)}`);
  }
  return desk;
}

/** Spec sizes in bytes, each with a number of releases. */
const LARGE = [
  [150_000, 6],
  [1_000_000, 2],
] as const;

for (const [size, count] of LARGE) {
  test(`${String(count)} releases of ${String(size / 1_000)} KB fit into a ConfigMap`, async () => {
    const specOf = (number: number): AppObject['spec'] =>
      large(number, size, (n) => `${String(n)} ü `.padEnd(size / 100, 'some words '));
    const { memory } = await afterReleases(count, specOf);
    const kept = [1, 2, 3, 4, 5, 6].slice(0, count).slice(-5);
    assert.deepEqual(
      historyOf(memory).map((past) => past.spec),
      kept.map(specOf),
    );
    const texts = Object.values(memory?.data ?? {})
      .map(stateEntryText)
      .join('');
    for (const number of kept)
      assert.ok(texts.includes(`"web:${String(number)}"`), 'what they name is found');
  });
}

test('if the data cannot be compressed, the oldest releases are dropped', async () => {
  const specOf = (number: number): AppObject['spec'] =>
    large(number, 300_000, (n) =>
      createHash('shake256', { outputLength: 1_500 })
        .update(`${String(number)} ${String(n)}`)
        .digest('hex'),
    );
  const { memory } = await afterReleases(4, specOf);
  const history = historyOf(memory);
  assert.ok(history.length >= 1 && history.length < 4, String(history.length));
  assert.deepEqual(history.at(-1)?.spec, specOf(4));
});

test('small specs stay plain JSON, which older versions can read', async () => {
  const { memory } = await afterReleases(2, spec);
  assert.deepEqual(JSON.parse(memory?.data?.['inForce'] ?? ''), spec(2));
  assert.equal((JSON.parse(memory?.data?.['history'] ?? '') as unknown[]).length, 2);
});

const damaged = fc.oneof(
  fc.string(),
  fc.json(),
  fc.constantFrom('null', '[]', '{}', '5', '[null]', '{"web":null}', 'brotli:', 'brotli:abcd'),
);

test('corrupt state counts as empty and blocks nothing', async () => {
  const keys = ['inForce', 'accepted', 'refused', 'history'];
  const data = fc.dictionary(fc.constantFrom(...keys), damaged);
  await fc.assert(
    fc.property(data, damaged, damaged, async (written, scale, restarts) => {
      const desk = new Desk();
      desk.memory = {
        apiVersion: 'v1',
        kind: 'ConfigMap',
        metadata: { name: 'shop-holdfast', resourceVersion: '3' },
        data: written,
      };
      const object = app(1, { 'holdfast.dev/scale': scale, 'holdfast.dev/restarts': restarts });
      const { active, accepted } = await desk.load(object);
      assert.deepEqual([active, accepted], [undefined, undefined]);
      assert.deepEqual((await desk.save(object, 'accepted')).accepted, appFromData(spec(1)));
      assert.ok(Object.values(scaleOf(object, [appFromData(spec(1))])).every(Number.isInteger));
      assert.equal(typeof restartsOf(object), 'object');
    }),
  );
});

test('a scale override lasts until the file changes that service’s bounds', () => {
  const override = { web: { count: 4, min: 2, max: 5 } };
  const scaled = (annotation: object): Record<string, number> =>
    scaleOf(app(1, { 'holdfast.dev/scale': JSON.stringify(annotation) }), [appFromData(spec(1))]);
  assert.deepEqual(scaled(override), { web: 4 });
  assert.deepEqual(scaled({ web: { ...override.web, max: 6 } }), {});
  assert.deepEqual(scaled({ gone: override.web }), {});
  assert.deepEqual(scaled({ web: { ...override.web, count: 'many' } }), {});
});

test('a scale override lasts while new bounds are desired but the old ones are active', async () => {
  const desk = new Desk();
  const override = { 'holdfast.dev/scale': JSON.stringify({ web: { count: 4, min: 2, max: 5 } }) };
  await desk.save(app(1, override), 'active');
  const instances = { min: 1, max: 9 };
  const next: AppObject = {
    ...app(2, override),
    spec: { name: 'shop', services: { web: { image: 'web:2', instances } } },
  };
  assert.deepEqual((await desk.load(next)).scale, { web: 4 });
  assert.deepEqual((await desk.save(next, 'active')).scale, {});
});
