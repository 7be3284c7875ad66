import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PodTemplateSpec } from 'kubernetes-types/core/v1.js';
import { valueAt } from '@holdfast/base';
import { appFromData } from '@holdfast/spec/parse';
import { FULL, podTemplates, rendered, surroundings } from '../../../test/simulation/rendered.ts';
import { revisionHashes } from './application-objects.ts';
import { patchedPod } from './pod-patch.ts';
import { commandPod } from './service-pod.ts';

function specWith(web: object, rest: object = {}): object {
  return { name: 'shop', services: { web: { image: 'web:1', ...web } }, ...rest };
}

function podOf(web: object, rest: object = {}, name = 'Deployment shop-web'): PodTemplateSpec {
  return podTemplates(rendered(specWith(web, rest))).get(name) as unknown as PodTemplateSpec;
}

test("the App's placement reaches every pod, but its service account only the services", () => {
  const placement = {
    nodeSelector: { pool: 'a' },
    priorityClassName: 'high',
    podLabels: { team: 'x' },
    podAnnotations: { note: 'y' },
  };
  const pods = podTemplates(
    rendered({ ...FULL, ...placement, serviceAccount: 'cloud', backup: { to: './backups' } }),
  );
  assert.ok(pods.size >= 8);
  for (const [name, { metadata, spec }] of pods) {
    assert.deepEqual(
      [
        spec['nodeSelector'],
        spec['priorityClassName'],
        metadata.labels['team'],
        metadata.annotations?.['note'],
      ],
      [{ pool: 'a' }, 'high', 'x', 'y'],
      name,
    );
    assert.equal(spec['serviceAccountName'] === 'cloud', /login|pages/.test(name), name);
  }
});

test("a database's own service account may update the lease, and its own affinity is added to Holdfast's", () => {
  const database = { topology: 'galera', serviceAccount: 'cloud', affinity: { nodeAffinity: {} } };
  const { spec } = podOf({}, { database }, 'StatefulSet shop-database');
  assert.deepEqual(
    [spec?.serviceAccountName, Object.keys(spec?.affinity ?? {})],
    ['cloud', ['podAntiAffinity', 'nodeAffinity']],
  );
  const bindings = rendered(specWith({}, { database })).filter(
    (object) => valueAt(object, 'roleRef', 'name') === 'shop-database',
  );
  assert.deepEqual(
    bindings.map((binding) => valueAt(binding, 'subjects', '0', 'name')),
    ['shop-database', 'cloud'],
  );
});

test("the user's toleration of an unreachable node replaces Holdfast's", () => {
  const own = {
    key: 'node.kubernetes.io/unreachable',
    operator: 'Exists',
    tolerationSeconds: 600,
    effect: 'NoExecute',
  };
  assert.deepEqual(
    podOf({ tolerations: [own] }).spec?.tolerations?.map(({ tolerationSeconds }) => tolerationSeconds),
    [5, 600],
  );
});

test('a renamed password stays out of the pod spec, and comes after the variable that it uses', () => {
  const env = { PASSWORD: { variable: 'DATABASE_PASSWORD' }, PRICE: { template: '$$(PORT) ${PORT}' } };
  const variables = podOf({ env }, { database: { topology: 'single' } }).spec?.containers[0]?.env ?? [];
  assert.deepEqual(variables.slice(-2), [
    { name: 'PASSWORD', value: '$(DATABASE_PASSWORD)' },
    { name: 'PRICE', value: '$$(PORT) $(PORT)' },
  ]);
  const external = { database: { topology: 'external', url: { secret: 'db', key: 'url' } } };
  assert.throws(
    () => podOf({ env }, external),
    /env.PASSWORD: with an external database, a pod gets DATABASE_URL but no DATABASE_PASSWORD/,
  );
});

test("a change of a mounted or loaded Secret or ConfigMap changes the revision, and another key's does not", () => {
  const app = appFromData(
    specWith({ files: { '/a': { configMap: 'files', key: 'a' } }, envFrom: [{ secret: 'all' }] }),
  );
  const hashWith = (files: Record<string, string>, all: Record<string, string>): string | undefined => {
    const object = { apiVersion: 'v1', kind: 'any', metadata: { name: 'any' } };
    return revisionHashes(
      app,
      surroundings({
        configMap: () => ({ ...object, data: files }),
        secret: () => ({ ...object, data: all }),
      }),
    )['web'];
  };
  const first = hashWith({ a: '1' }, { X: '1' });
  assert.equal(hashWith({ a: '1', b: '2' }, { X: '1' }), first);
  assert.notEqual(hashWith({ a: '2' }, { X: '1' }), first);
  assert.notEqual(hashWith({ a: '1' }, { X: '1', Y: '2' }), first);
});

test('a migration command gets the files, shared volumes and user of its service, but not its podPatch', () => {
  const web = {
    user: 33,
    files: { '/a': { value: 'text' } },
    volumes: { data: { path: '/data' }, own: { path: '/own', perInstance: true } },
    podPatch: { containers: [{ name: 'sidecar', image: 'other:1' }] },
  };
  const app = appFromData(
    specWith(web, { database: { topology: 'single' }, migrations: { run: 'migrate' } }),
  );
  const { containers } = commandPod(app, app.services[0] ?? assert.fail(), {
    name: 'migrate',
    command: 'migrate',
    sidecar: undefined,
  });
  assert.deepEqual(
    containers.map(({ volumeMounts, securityContext }) => [
      volumeMounts?.map(({ mountPath }) => mountPath),
      securityContext?.runAsUser,
    ]),
    [[['/data', '/a'], 33]],
  );
});

test("a patch merges lists by their keys and removes with null, but leaves Holdfast's labels", () => {
  const pod = {
    metadata: { labels: { own: 'kept' } },
    spec: {
      enableServiceLinks: false,
      containers: [{ name: 'web', args: ['a'], env: [{ name: 'A', value: '1' }] }],
    },
  };
  const patch = {
    metadata: { labels: { own: 'changed', more: 'yes' } },
    spec: {
      enableServiceLinks: null,
      containers: [{ name: 'other' }, { name: 'web', args: ['b'], env: [{ name: 'B', value: '2' }] }],
    },
  };
  assert.deepEqual(patchedPod(pod, patch), {
    metadata: { labels: { own: 'kept', more: 'yes' } },
    spec: {
      containers: [
        {
          name: 'web',
          args: ['b'],
          env: [
            { name: 'A', value: '1' },
            { name: 'B', value: '2' },
          ],
        },
        { name: 'other' },
      ],
    },
  });
  assert.equal(patchedPod(pod, { hostname: 'short' }).spec?.hostname, 'short');
});
