import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PodTemplateSpec } from 'kubernetes-types/core/v1.js';
import { valueAt } from '@holdfast/base';
import { appFromData } from '@holdfast/spec/parse';
import { renderedObjects } from '../objects/rendered-objects.ts';
import { GROUP_LABEL, onOneNode } from './one-node.ts';

const using = (...names: string[]): object => ({
  image: 'a',
  port: 80,
  volumes: Object.fromEntries(names.map((name) => [name, { path: `/${name}` }])),
});
const app = appFromData({
  name: 'blog',
  services: {
    web: using('a'),
    api: using('b'),
    both: using('a', 'b'),
    apart: using('c'),
    free: using('d'),
  },
  routes: { '/': 'web' },
  jobs: { sweep: { service: 'api', schedule: '0 * * * *', command: 'true' } },
});
const images = { holdfast: 'h', database: 'd', pullPolicy: 'Never' };
const objects = onOneNode(
  app,
  ['a', 'b', 'c'],
  renderedObjects(app, { namespace: 'shop', images }).map((manifest) => ({
    phase: 'services',
    part: manifest.metadata.labels?.['app.kubernetes.io/name'] ?? '',
    manifest,
  })),
).map(({ manifest }) => manifest);

test('services and jobs that volumes connect require one node, and the others stay free', () => {
  const groupOf = (name: string): unknown => {
    const found = objects.find(
      (one) => one.metadata.name === `blog-${name}` && /Deployment|CronJob/.test(one.kind),
    );
    const pod = (valueAt(found, 'spec', 'template') ??
      valueAt(found, 'spec', 'jobTemplate', 'spec', 'template')) as PodTemplateSpec;
    const [term] = pod.spec?.affinity?.podAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [];
    const label = valueAt(pod, 'metadata', 'labels', GROUP_LABEL);
    // Only a pod that matches its own requirement can be the first.
    assert.equal(valueAt(term, 'labelSelector', 'matchLabels', GROUP_LABEL), label);
    return label;
  };
  assert.deepEqual(['web', 'api', 'both', 'sweep', 'apart', 'free'].map(groupOf), [
    'a',
    'a',
    'a',
    'a',
    'c',
    undefined,
  ]);
});

test('no disruption budget holds up the drain of that node', () => {
  const budgets = objects.filter(({ kind }) => kind === 'PodDisruptionBudget');
  assert.deepEqual(
    budgets.map(({ metadata }) => metadata.name),
    ['blog-free', 'blog-router'],
  );
});
