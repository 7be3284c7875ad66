import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KubeObject } from '@holdfast/kube';
import { appFromData } from '@holdfast/spec/parse';
import { ClusterView, type ResourceKind } from '../cluster-view.ts';
import { ANNOTATIONS, labelsOf } from './names.ts';
import { awaitsOldVersion, occupantsOf } from './recreate.ts';

type Strategy = 'rolling' | 'recreate';

const REF = { namespace: 'test', name: 'shop' };

function object(kind: string, revision: string, strategy: Strategy, more: object = {}): KubeObject {
  const annotations = {
    [ANNOTATIONS.template]: revision,
    ...(strategy === 'recreate' && { [ANNOTATIONS.strategy]: strategy }),
  };
  const metadata = { ...REF, name: 'shop-cache', labels: labelsOf('shop', 'cache', 'cache'), annotations };
  const content = { spec: { template: { metadata } }, ...more };
  return { apiVersion: 'v1', kind, metadata, ...content };
}

/** The desired revision is `new`. */
function waits(strategy: Strategy, ...objects: KubeObject[]): boolean {
  const app = appFromData({ name: 'shop', services: { cache: { image: 'cache:1', strategy } } });
  const view = new ClusterView(Map.groupBy(objects, ({ kind }) => kind as ResourceKind));
  return app.services.some((service) => awaitsOldVersion(service, 'new', occupantsOf({ app }, view, REF)));
}

const SET = object('StatefulSet', 'new', 'recreate');

test('a release with recreate has no pods until those of the old version are gone', () => {
  assert.ok(waits('recreate'), 'its StatefulSet is created without pods');
  assert.ok(waits('recreate', object('StatefulSet', 'old', 'recreate')));
  assert.ok(waits('recreate', SET, object('Pod', 'old', 'recreate')));
  assert.ok(!waits('recreate', SET, object('Pod', 'old', 'recreate', { status: { phase: 'Failed' } })));
  assert.ok(!waits('recreate', SET, object('Pod', 'new', 'recreate')));
});

test("it waits for a Deployment and that one's pods, even with the same revision", () => {
  assert.ok(waits('recreate', SET, object('Deployment', 'new', 'rolling')));
  assert.ok(waits('recreate', SET, object('Pod', 'new', 'rolling')));
});

test('a version without the strategy waits for the pods that have it, and for no others', () => {
  const deployment = object('Deployment', 'new', 'rolling');
  assert.ok(waits('rolling', deployment, object('StatefulSet', 'old', 'recreate')));
  assert.ok(waits('rolling', deployment, object('Pod', 'old', 'recreate')));
  assert.ok(!waits('rolling', deployment, object('Pod', 'old', 'rolling')));
  assert.ok(!waits('rolling'));
});
