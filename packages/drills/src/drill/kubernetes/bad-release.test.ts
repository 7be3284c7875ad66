import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KubeClient } from '@holdfast/kube';
import type { AppObject } from '@holdfast/kubernetes/drills';
import { appFromData } from '@holdfast/spec/parse';
import type { ActiveDrill } from '../faults/fault.ts';
import { badRelease, missingImage, releaseOutcome, undoBadRelease } from './bad-release.ts';

function app(generation: number, observedGeneration: number, ...holding: string[]): AppObject {
  const conditions = holding.map((type) => ({ type, status: 'True' }));
  const metadata = { name: 'shop', generation };
  return {
    apiVersion: 'v1',
    kind: 'App',
    metadata,
    spec: { name: 'shop', services: {} },
    status: { observedGeneration, conditions },
  };
}

test('only a rollback of the drill’s own release counts', () => {
  assert.equal(releaseOutcome(app(2, 2, 'Stalled', 'RolledBack'), 2), 'rolled-back');
  assert.equal(releaseOutcome(app(2, 1, 'Stalled', 'RolledBack'), 2), 'waits');
  assert.equal(releaseOutcome(app(2, 1, 'Ready'), 2), 'waits');
  assert.equal(releaseOutcome(app(3, 3, 'Stalled', 'RolledBack'), 2), 'replaced');
});

test('a controller that leaves the release stuck, or reports it as ready, is caught', () => {
  assert.equal(releaseOutcome(app(2, 2, 'Stalled'), 2), 'waits');
  assert.equal(releaseOutcome(app(2, 2, 'Ready'), 2), 'ready');
});

test('the image that does not exist is of the same repository', () => {
  for (const end of ['', ':1.4', '@sha256:ab', ':1.4@sha256:ab'])
    assert.equal(
      missingImage(`registry.example:5000/shop/login${end}`),
      'registry.example:5000/shop/login:holdfast-drill-does-not-exist',
    );
});

const specWith = (image: string): AppObject['spec'] => ({ name: 'shop', services: { web: { image } } });

/**
 * Drills an App that had `web:1` when the verb began, and has `web:2` now.
 * @param meanwhile what somebody releases during the drill
 * @returns the images that it gets
 */
async function imagesOfDrill(meanwhile?: string): Promise<string[]> {
  const images = ['web:2'];
  const read = (): AppObject => ({
    ...app(images.length, images.length, 'Stalled', 'RolledBack'),
    spec: specWith(images.at(-1) ?? ''),
  });
  const client = {
    get: () => Promise.resolve(read()),
    mergePatch: (
      _type: unknown,
      _ref: unknown,
      { spec }: { spec: { services: { web: { image: string } } } },
    ) => {
      images.push(spec.services.web.image);
      const changed = read();
      if (meanwhile !== undefined) images.push(meanwhile);
      return Promise.resolve(changed);
    },
  } as unknown as KubeClient;
  const interrupted = new AbortController().signal;
  const drilled = { options: [], target: {}, interrupted, patience: 60_000, control: { pace: 0 } };
  const ref = { namespace: 'shop', name: 'shop' };
  const place = { client, app: appFromData(specWith('web:1')), namespace: 'shop' };
  await badRelease(place, drilled as unknown as ActiveDrill, ([, , release = '']) => ({
    run: () => undoBadRelease({ client, ref }, release).then(() => 0),
    drop: () => undefined,
  })).act();
  return images;
}

test('the restored image is the one from just before the bad release', async () => {
  assert.deepEqual(await imagesOfDrill(), ['web:2', missingImage('web'), 'web:2']);
});

test('a release made during the drill is kept', async () => {
  assert.deepEqual(await imagesOfDrill('web:3'), ['web:2', missingImage('web'), 'web:3']);
});
