import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ANNOTATIONS } from './objects/names.ts';
import type { AppObject, Condition, Deployment, Job } from './observe/kinds.ts';
import { jobReplacements, podRetries } from './refused-pods.ts';

const REFUSED = { type: 'ReplicaFailure', status: 'True' } as const;

function deployment(...conditions: Condition[]): Deployment {
  const metadata = { name: 'web', annotations: { 'holdfast.dev/retried': new Date(5_000).toISOString() } };
  return { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec: {}, status: { conditions } };
}

test('refused pods are retried once in 5 s, also after the clock was set back', () => {
  const retries = [5_000, 9_999, 10_000, 0].map((now) => podRetries([deployment(REFUSED)], now));
  assert.deepEqual(
    retries.map(({ steps }) => steps.length),
    [0, 0, 1, 1],
  );
  assert.ok(retries.every(({ pause }) => pause === 5_000));
});

test('the annotation is removed when pods are no longer refused', () => {
  const { steps, pause } = podRetries([deployment()], 0);
  assert.deepEqual(
    steps.map((step) => step.kind === 'patch' && step.patch),
    [{ metadata: { annotations: { 'holdfast.dev/retried': null } } }],
  );
  assert.equal(pause, Infinity);
});

test('a Deployment that is well, or past its deadline, is left alone', () => {
  const well = { ...deployment(), metadata: { name: 'web' } };
  const late = { type: 'Progressing', status: 'False' } as const;
  const all = [well, deployment(REFUSED, late), deployment(late)];
  assert.deepEqual(podRetries(all, 0), { steps: [], pause: Infinity });
});

test('a changed spec replaces a migration Job that is refused, and no other Job', () => {
  const app = { apiVersion: '', kind: 'App', metadata: { name: 'shop', generation: 2 } } as AppObject;
  const replaces = (generation: string, ...conditions: Condition[]): boolean => {
    const annotations = { [ANNOTATIONS.generation]: generation };
    const metadata = { name: 'migrate', labels: { 'app.kubernetes.io/name': 'migrations' }, annotations };
    const job: Job = { apiVersion: 'batch/v1', kind: 'Job', metadata, status: { conditions } };
    return jobReplacements([job], [], app, 0).length > 0;
  };
  assert.deepEqual([replaces('1', REFUSED), replaces('2', REFUSED), replaces('1')], [true, false, false]);
});
