import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { PACKAGE_FOLDER } from '@holdfast/base/processes';
import { manifestsHeader } from '../../../../../../scripts/controller-manifests.ts';
import { controllerObjects } from './controller-objects.ts';

test('the manifests that deploy installs are those of the current chart', () => {
  const text = readFileSync(join(PACKAGE_FOLDER, 'charts/controller.yaml'), 'utf8');
  assert.ok(text.startsWith(manifestsHeader()), 'run: node scripts/controller-manifests.ts');
});

test("the controller's Deployment comes last, with the given images and pull secret", () => {
  const images = new Map(
    ['holdfast', 'holdfast-database'].map((name) => [name, `r.example/${name}@sha256:0`]),
  );
  const last = JSON.stringify(controllerObjects({ images, pullSecret: 'login' }).at(-1));
  assert.match(
    last,
    /"kind":"Deployment".*r\.example\/holdfast-database@.*"imagePullSecrets":\[\{"name":"login"/,
  );
  assert.doesNotMatch(last, /localhost/);
});
