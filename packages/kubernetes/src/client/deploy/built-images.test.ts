import assert from 'node:assert/strict';
import { test } from 'node:test';
import { valueAt } from '@holdfast/base';
import { kubernetesRevisionHash, machineRevisionHash } from '@holdfast/engine/platform';
import { appFromData } from '@holdfast/spec/parse';
import { withDeployedImages, withDeployedAdditions, withImages } from './built-images.ts';
import { bundleOf } from './bundle.ts';
import type { ClusterFile } from './cluster-file.ts';

function fileWith(web: object, more: object = {}): ClusterFile {
  const spec = { name: 'shop', services: { web }, ...more };
  return { app: appFromData(spec), spec, folder: '.' };
}

test('the App gets the built image and the pull secret, and no build', async () => {
  const file = fileWith({ build: {}, image: 'old' });
  const { spec } = await bundleOf(
    withImages(file, () => 'new', true),
    'default',
  );
  assert.deepEqual(spec, {
    name: 'shop',
    services: { web: { image: 'new' } },
    imagePullSecrets: [{ name: 'shop-registry-login' }],
  });
  assert.deepEqual((await bundleOf(withDeployedImages(file, spec), 'default')).spec, spec);
});

test("the file's own pull secrets stay", () => {
  const file = fileWith({ build: {} }, { imagePullSecrets: [{ name: 'own' }] });
  assert.deepEqual(valueAt(withImages(file, () => 'new', true).spec, 'imagePullSecrets'), [{ name: 'own' }]);
});

test('a deploy without a registry keeps the pull secret of an earlier one, unless the file has its own list', () => {
  const secretsAfter = (name: string, more: object = {}): unknown =>
    withDeployedAdditions(fileWith({ image: 'web' }, more), {
      name: 'shop',
      services: {},
      imagePullSecrets: [{ name }],
    }).spec['imagePullSecrets'];
  assert.deepEqual(secretsAfter('shop-registry-login'), [{ name: 'shop-registry-login' }]);
  assert.deepEqual(secretsAfter('shop-registry-login', { imagePullSecrets: [] }), []);
  assert.equal(secretsAfter('removed-from-the-file'), undefined);
});

test('a service that has not been built cannot be sent', async () => {
  await assert.rejects(
    bundleOf(fileWith({ build: {} }), 'default'),
    /services\.web has `build` and no `image`/,
  );
});

test('build is not part of a revision hash', () => {
  const hashes = (more: object): string[] =>
    fileWith({ run: 'x', image: 'x', ...more }).app.services.flatMap((service) => [
      kubernetesRevisionHash(service, [], ''),
      machineRevisionHash(service, {}, { restarts: 0, contract: undefined }),
    ]);
  assert.deepEqual(hashes({ build: { target: 'web' } }), hashes({}));
});
