import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NOT_RESTORED_YET } from '@holdfast/backup/status';
import type { KubeObject } from '@holdfast/kube';
import { AWAITS_INITIAL_DATA } from '@holdfast/mariadb/tables';
import { appFromData } from '@holdfast/spec/parse';
import { ClusterView, type ResourceKind } from '../cluster-view.ts';
import { ANNOTATIONS, labelsOf } from '../objects/names.ts';
import type { AppObject } from '../observe/kinds.ts';
import { initialDataSteps, type InitialDataInput } from './initial-data-hold.ts';

const appWith = (database: object) =>
  appFromData({ name: 'shop', services: { web: { image: 'web:1' } }, database });
const app = appWith({ topology: 'single', initialData: ['init.sql'] });

function object(kind: string, name: string, annotations = {}): KubeObject {
  const metadata = { namespace: 'test', name, labels: labelsOf('shop', 'database'), annotations };
  return { apiVersion: 'v1', kind, metadata: { ...metadata, resourceVersion: '7' } };
}

function inputWith(objects: readonly KubeObject[], annotations = {}): InitialDataInput {
  const view = new ClusterView(Map.groupBy(objects, ({ kind }) => kind as ResourceKind));
  return { view, object: object('App', 'shop', annotations) as AppObject, accepted: undefined };
}

test('a new database with initial data is held, whoever has applied its App', () => {
  assert.partialDeepStrictEqual(initialDataSteps(app, inputWith([])), [
    {
      patch: { metadata: { resourceVersion: '7', annotations: { [ANNOTATIONS.hold]: AWAITS_INITIAL_DATA } } },
    },
  ]);
  assert.deepEqual(initialDataSteps(appWith({ topology: 'single' }), inputWith([])), []);
});

test('a database that exists, has existed or is being restored gets no such hold', () => {
  for (const input of [
    inputWith([object('StatefulSet', 'shop-database')]),
    inputWith([object('PersistentVolumeClaim', 'data-shop-database-0')]),
    { ...inputWith([]), accepted: app },
    inputWith([], { [ANNOTATIONS.hold]: NOT_RESTORED_YET }),
  ])
    assert.deepEqual(initialDataSteps(app, input), []);
});
