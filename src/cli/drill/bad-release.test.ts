import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { AppObject } from '../../platform/kubernetes/observe/kinds.ts';
import { fateOf, missingImage } from './bad-release.ts';

function app(generation: number, observedGeneration: number, ...holding: string[]): AppObject {
  const conditions = holding.map((type) => ({ type, status: 'True' }));
  const metadata = { name: 'shop', generation };
  return { apiVersion: 'v1', kind: 'App', metadata, spec: {}, status: { observedGeneration, conditions } };
}

test('only a roll-back of the drill’s own release counts', () => {
  assert.equal(fateOf(app(2, 2, 'Stalled', 'RolledBack'), 2), 'rolled-back');
  assert.equal(fateOf(app(2, 1, 'Stalled', 'RolledBack'), 2), 'waits');
  assert.equal(fateOf(app(2, 1, 'Ready'), 2), 'waits');
  assert.equal(fateOf(app(3, 3, 'Stalled', 'RolledBack'), 2), 'replaced');
});

test('a controller that leaves the release stuck, or takes it for ready, is caught', () => {
  assert.equal(fateOf(app(2, 2, 'Stalled'), 2), 'waits');
  assert.equal(fateOf(app(2, 2, 'Ready'), 2), 'ready');
});

test('the image that does not exist is of the same repository', () => {
  for (const end of ['', ':1.4', '@sha256:ab', ':1.4@sha256:ab'])
    assert.equal(
      missingImage(`registry.example:5000/shop/login${end}`),
      'registry.example:5000/shop/login:holdfast-drill-does-not-exist',
    );
});
