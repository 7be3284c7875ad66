import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KubeClient } from '@holdfast/kube';
import { adoptRelease, unadoptedRelease } from './helm-release.ts';
import type { AppObject } from '../observe/kinds.ts';

const NAME = 'holdfast.dev/release';

function app(spec: object, annotations: Record<string, string>): AppObject {
  const metadata = { name: 'shop', namespace: 'shop', resourceVersion: '7', annotations };
  return { apiVersion: 'holdfast.dev/v1alpha1', kind: 'App', metadata, spec: spec as AppObject['spec'] };
}

/** Returns the objects that are written for an App. */
async function written(object: AppObject): Promise<AppObject[]> {
  const writes: AppObject[] = [];
  const note = (next: AppObject): Promise<AppObject> => {
    writes.push(next);
    return Promise.resolve(next);
  };
  const client = {
    replace: note,
    mergePatch: (_type: unknown, _ref: unknown, patch: AppObject) => note(patch),
  };
  await adoptRelease(client as unknown as KubeClient, object);
  return writes;
}

test('a value that only a failed release set is removed by the next release', async () => {
  const release = JSON.stringify({ revision: 3, spec: { image: 'api:6' } });
  const [next] = await written(app({ image: 'api:6', left: 'over' }, { [NAME]: release, other: 'stays' }));
  assert.deepEqual(next?.spec, { image: 'api:6' });
  assert.equal(next.metadata.annotations?.['other'], 'stays');
  assert.equal(unadoptedRelease(next), undefined, 'it is taken over once: later changes of the spec stay');
});

test('if the App already matches the release, only the adoption is recorded', async () => {
  const release = JSON.stringify({ revision: 3, spec: { image: 'api:6' } });
  const [patch] = await written(app({ image: 'api:6' }, { [NAME]: release }));
  assert.equal(patch?.spec, undefined);
  assert.equal(patch?.metadata.resourceVersion, '7');
});

test('an App without a release, or with an unreadable one, is left unchanged', async () => {
  assert.deepEqual(await written(app({}, {})), []);
  for (const text of ['{', '{}', '{"spec":3}'])
    assert.deepEqual(await written(app({}, { [NAME]: text })), []);
});
