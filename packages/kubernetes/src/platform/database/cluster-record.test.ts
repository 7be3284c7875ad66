import assert from 'node:assert/strict';
import { test } from 'node:test';
import { valueAt } from '@holdfast/base';
import type { KubeObject } from '@holdfast/kube';
import { NO_LEASE } from '@holdfast/mariadb-ha/cluster';
import { acceptance, EXISTED, type DataStamp } from '@holdfast/mariadb-ha/server';
import { appFromData } from '@holdfast/spec/parse';
import { FULL } from '../../../test/simulation/rendered.ts';
import { ClusterView, type ResourceKind } from '../cluster-view.ts';
import { labelsOf } from '../objects/names.ts';
import type { AppObject } from '../observe/kinds.ts';
import { recordChange, type RecordInput } from './cluster-record.ts';

const ref = { namespace: 'test', name: 'shop' };
const app = appFromData({ ...FULL, database: { topology: 'single' } });
const STAMP: DataStamp = { history: 'h', epoch: 5, isSingle: true };

function object(kind: string, name: string, content: object = {}): KubeObject {
  const metadata = { ...ref, name, uid: name, resourceVersion: '7', labels: labelsOf('shop', 'database') };
  return { apiVersion: 'v1', kind, metadata, ...content };
}

const SECRET = object('Secret', 'shop-database');
const stored = (record: DataStamp | null): KubeObject =>
  object('ConfigMap', 'shop-database-record', { data: { 'record.json': JSON.stringify(record) } });

function change(objects: readonly KubeObject[], more: Partial<RecordInput> = {}): KubeObject | undefined {
  const view = new ClusterView(Map.groupBy(objects, ({ kind }) => kind as ResourceKind));
  const own = object('App', 'shop') as AppObject;
  return recordChange({ ...ref, view, object: own, memory: {}, stamp: undefined, ...more });
}

/** Returns the record that is written, or undefined if none is. */
function written(objects: readonly KubeObject[], more: Partial<RecordInput> = {}): unknown {
  const text = valueAt(change([SECRET, ...objects], more), 'data', 'record.json');
  return typeof text === 'string' ? JSON.parse(text) : undefined;
}

test('the record follows the agent’s stamp, but never backwards or to another database', () => {
  assert.equal(written([]), null);
  for (const before of [null, EXISTED, acceptance('h'), { ...STAMP, epoch: 4 }])
    assert.deepEqual(written([stored(before)], { stamp: STAMP }), STAMP);
  for (const before of [STAMP, { ...STAMP, epoch: 6 }, { ...STAMP, history: 'other' }, acceptance('new')])
    assert.equal(written([stored(before)], { stamp: STAMP }), undefined);
});

test('an acceptance ends when the server is ready, also without a report of its agent', () => {
  const pod = object('Pod', 'shop-database-0', {
    status: { conditions: [{ type: 'Ready', status: 'True' }] },
  });
  assert.deepEqual(written([stored(acceptance('h')), pod]), { ...STAMP, epoch: 1 });
});

test('without a record, the App’s state and status show that the database has existed', () => {
  const status = { database: { topology: 'single', state: 'ready' } };
  for (const more of [
    { memory: { accepted: app } },
    { memory: { active: app } },
    { object: object('App', 'shop', { status }) as AppObject },
  ])
    assert.deepEqual(written([], more), EXISTED);
  assert.equal(written([stored(null)], { memory: { active: app } }), undefined);
});

test('a database stays new until it has been ready, also when its services were ready first', () => {
  const memory = { active: app, accepted: app };
  const reported = (state: string): AppObject =>
    object('App', 'shop', { status: { database: { topology: 'single', state } } }) as AppObject;
  assert.equal(written([stored(null)], { memory, object: reported('starting') }), undefined);
  assert.deepEqual(written([stored(null)], { memory, object: reported('ready') }), EXISTED);
});

test('with several servers the record follows the lease, once the primary is ready', () => {
  const lease = { ...NO_LEASE, primary: 'shop-database-1', state: 'active', history: 'm', epoch: 2 };
  const members = (status: string): KubeObject[] => [
    stored(STAMP),
    object('ConfigMap', 'shop-database', { data: { lease: JSON.stringify(lease) } }),
    object('StatefulSet', 'shop-database', { spec: { updateStrategy: { type: 'OnDelete' } } }),
    object('Pod', lease.primary, { status: { conditions: [{ type: 'Ready', status }] } }),
  ];
  assert.equal(written(members('False')), undefined);
  assert.deepEqual(written(members('True')), { history: 'm', epoch: 2, isSingle: false });
});

test('a new App starts afresh only when volumes and passwords are both gone', () => {
  const claim = object('PersistentVolumeClaim', 'data-shop-database-0');
  for (const left of [SECRET, claim]) assert.equal(change([stored(STAMP), left]), undefined);
  assert.equal(change([stored(STAMP)], { memory: { accepted: app } }), undefined);
  assert.equal(valueAt(change([stored(STAMP)]), 'data', 'record.json'), 'null');
});

test('the record goes with the App only when the data does', () => {
  const own = object('App', 'shop') as AppObject;
  const deleting = {
    ...own,
    metadata: { ...own.metadata, annotations: { 'holdfast.dev/delete-data': 'true' } },
  };
  assert.equal(change([SECRET])?.metadata.ownerReferences, undefined);
  const { metadata } = change([SECRET, stored(STAMP)], { object: deleting }) ?? {};
  assert.deepEqual([metadata?.ownerReferences?.[0]?.uid, metadata?.resourceVersion], ['shop', '7']);
});
