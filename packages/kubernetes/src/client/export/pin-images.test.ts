import assert from 'node:assert/strict';
import { test } from 'node:test';
import { valueAt } from '@holdfast/base';
import type { AppSpec } from '@holdfast/spec';
import type { Deployed } from './deployed-images.ts';
import { pinImages } from './pin-images.ts';

const A = `sha256:${'a'.repeat(64)}`;
const B = `sha256:${'b'.repeat(64)}`;
const HOLDFAST = `registry.example:5000/holdfast:1@${A}`;

function cluster(live: string, ...pulled: (readonly [image: string, imageID: string])[]): Deployed {
  return {
    spec: { name: 'shop', services: { web: { image: live } }, migrations: { image: live } },
    pulled: pulled.map(([image, imageID]) => ({ image, imageID })),
    holdfast: HOLDFAST,
  };
}

function pinned(image: string, deployed: Deployed): unknown {
  const { spec } = pinImages({ name: 'shop', services: { web: { image } } }, undefined, deployed);
  return valueAt(spec, 'services', 'web', 'image');
}

test("the file's digest comes first, then the App's, and then the pods'", () => {
  assert.equal(pinned(`web:1@${A}`, cluster(`web:1@${B}`)), `web:1@${A}`);
  assert.equal(pinned('web:1', cluster(`web:1@${A}`, ['web:1', `web@${B}`])), `web:1@${A}`);
  for (const id of [`docker.io/library/web@${B}`, `docker-pullable://web@${B}`])
    assert.equal(pinned('web:1', cluster('web:1', ['web:1', id], ['web:1', id])), `web:1@${B}`);
});

test('the digest of another tag or repository, or of an image that was loaded into a node, is not taken', () => {
  for (const deployed of [
    cluster(`web:10@${A}`),
    cluster(`web@${A}`),
    cluster('web:2', ['web:2', `web@${A}`]),
    cluster('web:1', ['web:1', A]),
    cluster('web:1', ['web:1', `docker.io/library/import-2026-01-01@${A}`]),
  ])
    assert.throws(() => pinned('web:1', deployed), /services\.web\.image: web:1 has no digest/);
});

test('pods that run different digests of one tag, and a malformed digest, are refused', () => {
  const split = cluster('web:1', ['web:1', `web@${A}`], ['web:1', `web@${B}`]);
  assert.throws(() => pinned('web:1', split), /runs with several digests/);
  assert.throws(() => pinned('web@sha256:abc', split), /is not of the form/);
});

test('a build is replaced with its deployed image, and is refused without one', () => {
  const built = { build: { context: '.' } };
  const written = { name: 'shop', services: { web: built }, migrations: { ...built, image: 'old:1' } };
  const { spec, notes } = pinImages(written, undefined, cluster(`web@${A}`));
  assert.deepEqual(spec, {
    name: 'shop',
    services: { web: { image: `web@${A}` } },
    migrations: { image: `web@${A}` },
  });
  assert.equal(notes.length, 2);
  assert.throws(
    () => pinImages(written, HOLDFAST),
    /services\.web\.image: it is built, so run holdfast build/,
  );
});

test('one error lists every image without a digest', () => {
  const podPatch = {
    spec: { containers: [{ name: 'web' }, { image: 'a' }], initContainers: [{ image: 'b' }] },
  };
  const spec: AppSpec = {
    name: 'shop',
    services: { web: { image: 'c', podPatch } },
    migrations: { image: 'd' },
    database: { topology: 'single', image: 'e' },
  };
  assert.throws(
    () => pinImages(spec, 'holdfast:1'),
    ({ message }: Error) => message.match(/has no digest/g)?.length === 6,
  );
});

test("Holdfast's image is split as the chart expects", () => {
  assert.deepEqual(pinImages({ name: 'shop', services: {} }, HOLDFAST).holdfast, {
    repository: 'registry.example:5000/holdfast',
    tag: '1',
    digest: A,
  });
});
