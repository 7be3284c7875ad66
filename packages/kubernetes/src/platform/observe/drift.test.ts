/** Applied objects that were changed by an admission controller, or later by hand. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FieldTree } from '@holdfast/kube';
import type { Manifest } from '../objects/manifest.ts';
import { driftOf } from './drift.ts';

const SET: FieldTree = {};
const CONTAINER = {
  name: 'web',
  image: 'shop/web:1',
  args: ['serve'],
  env: [{ name: 'MODE', value: 'a' }],
  ports: [{ name: 'http', containerPort: 8080, protocol: 'TCP' }],
  resources: { requests: { cpu: '100m' } },
};
const DESIRED = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'web', labels: { part: 'web' }, annotations: { 'holdfast.dev/applied': 'mark1' } },
  spec: { replicas: 2, template: { spec: { containers: [CONTAINER] } } },
} satisfies Manifest;

/** The managed fields that an API server (1.34) records for an apply. */
const FIELDS: FieldTree = {
  'f:metadata': { 'f:labels': { 'f:part': SET }, 'f:annotations': { 'f:holdfast.dev/applied': SET } },
  'f:spec': {
    'f:replicas': SET,
    'f:template': {
      'f:spec': {
        'f:containers': {
          'k:{"name":"web"}': {
            '.': SET,
            'f:name': SET,
            'f:image': SET,
            'f:args': SET,
            'f:env': { 'k:{"name":"MODE"}': { '.': SET, 'f:name': SET, 'f:value': SET } },
            'f:ports': {
              'k:{"containerPort":8080,"protocol":"TCP"}': {
                '.': SET,
                'f:containerPort': SET,
                'f:name': SET,
                'f:protocol': SET,
              },
            },
            'f:resources': { 'f:requests': { 'f:cpu': SET } },
          },
        },
      },
    },
  },
};

interface Live {
  readonly container?: object;
  readonly others?: readonly object[];
  readonly replicas?: number;
  readonly labels?: Record<string, string>;
  readonly fields?: FieldTree;
}

function live({ container = {}, others = [], replicas = 2, labels, fields = FIELDS }: Live): Manifest {
  const managedFields = [{ manager: 'holdfast', operation: 'Apply', fieldsV1: fields }];
  return {
    ...DESIRED,
    metadata: { ...DESIRED.metadata, ...(labels === undefined ? {} : { labels }), managedFields },
    spec: { replicas, template: { spec: { containers: [...others, { ...CONTAINER, ...container }] } } },
  } as Manifest;
}

/** Removes the field at a path, as if another manager had changed it. A parent that becomes empty is removed too. */
function without(fields: FieldTree, [step = '', ...rest]: readonly string[]): FieldTree {
  const { [step]: inner = SET, ...others } = fields;
  const left = rest.length === 0 ? SET : without(inner, rest);
  return Object.keys(left).length === 0 ? others : { ...others, [step]: left };
}

const OF_CONTAINER = ['f:spec', 'f:template', 'f:spec', 'f:containers', 'k:{"name":"web"}'];

test('changes by admission controllers are not drift', () => {
  const changes: readonly Live[] = [
    { container: { resources: { requests: { cpu: '250m', memory: '512Mi' } } } },
    { container: { image: 'mirror.example/shop/web:1' } },
    { container: { args: ['wrapped', 'serve'] } },
    { container: { env: [{ name: 'PROXY', value: 'x' }] } },
    { container: { ports: [{ name: 'metrics', containerPort: 9090, protocol: 'TCP' }, ...CONTAINER.ports] } },
    { others: [{ name: 'sidecar', image: 'mesh' }] },
    { container: { resources: undefined } },
    { labels: {} },
  ];
  for (const change of changes)
    assert.equal(driftOf(DESIRED, live(change)), undefined, JSON.stringify(change));
});

test('a list item is found by its key, even if part of the key is defaulted', () => {
  const { protocol: _, ...port } = CONTAINER.ports[0] ?? assert.fail();
  const containers = [{ ...CONTAINER, ports: [port] }];
  const desired = { ...DESIRED, spec: { replicas: 2, template: { spec: { containers } } } };
  assert.equal(driftOf(desired, live({})), undefined);
});

test('a manual change is drift, even next to changes by admission', () => {
  const cpu = [...OF_CONTAINER, 'f:resources', 'f:requests', 'f:cpu'];
  const raised = { container: { image: 'mirror.example/web', resources: { requests: { cpu: '250m' } } } };
  assert.equal(
    driftOf(DESIRED, live({ ...raised, fields: without(FIELDS, cpu) })),
    'spec.template.spec.containers.web.resources.requests.cpu',
  );
  const scaled = live({ ...raised, replicas: 5, fields: without(FIELDS, ['f:spec', 'f:replicas']) });
  assert.equal(driftOf(DESIRED, scaled), 'spec.replicas');
  const gone = [...OF_CONTAINER, 'f:env', 'k:{"name":"MODE"}'];
  assert.equal(
    driftOf(DESIRED, live({ container: { env: [] }, fields: without(FIELDS, gone) })),
    'spec.template.spec.containers.web.env.MODE',
  );
});

test('an object that was rendered from other inputs is applied again, whatever admission does', () => {
  const metadata = { ...DESIRED.metadata, annotations: { 'holdfast.dev/applied': 'mark2' } };
  const next = { ...DESIRED, metadata, spec: { ...DESIRED.spec, replicas: 3 } };
  assert.equal(driftOf(next, live({})), 'metadata.annotations.holdfast.dev/applied');
});

test('a changed Secret value is noticed, although its hash annotation stays the same', () => {
  const about = { apiVersion: 'v1', kind: 'Secret', metadata: DESIRED.metadata };
  const managedFields = [{ fieldsV1: { 'f:data': { 'f:a': SET } } }];
  const stored = { ...about, metadata: { ...about.metadata, managedFields }, data: { a: 'b25l' } };
  assert.equal(driftOf({ ...about, data: { a: 'dHdv' } }, stored as Manifest), 'data.a');
});

test('a Secret loses an owner that the controller no longer wants, and keeps one that others have added', () => {
  const desired = { apiVersion: 'v1', kind: 'Secret', metadata: DESIRED.metadata };
  const stored = (applied: FieldTree): Manifest => {
    const ownerReferences = [{ apiVersion: 'holdfast.dev/v1alpha1', kind: 'App', name: 'shop', uid: '1' }];
    const managedFields = [{ fieldsV1: { 'f:metadata': applied } }];
    const metadata = { ...desired.metadata, ownerReferences, managedFields };
    return { ...desired, metadata };
  };
  const owner = { 'f:ownerReferences': { 'k:{"uid":"1"}': SET } };
  assert.equal(driftOf(desired, stored(owner)), 'metadata.ownerReferences');
  assert.equal(driftOf(desired, stored({})), undefined);
});
