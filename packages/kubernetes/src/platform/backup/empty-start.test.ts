import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NOT_RESTORED_YET } from '@holdfast/backup/status';
import type { KubeObject } from '@holdfast/kube';
import { appFromData } from '@holdfast/spec/parse';
import { FULL } from '../../../test/simulation/rendered.ts';
import { ClusterView, type ResourceKind } from '../cluster-view.ts';
import { ANNOTATIONS, labelsOf } from '../objects/names.ts';
import type { AppObject } from '../observe/kinds.ts';
import { emptyStartHold, subjectOf } from './empty-start.ts';

const backup = { to: 's3://backups/shop' };
const app = appFromData({ ...FULL, backup });

function object(kind: string, name: string, content: object = {}, annotations = {}): KubeObject {
  const metadata = { namespace: 'test', name, labels: labelsOf('shop', 'database'), annotations };
  return { apiVersion: 'v1', kind, metadata, ...content };
}

function reported(finding: object): KubeObject {
  const found = { 'finding.json': JSON.stringify({ subject: subjectOf(backup), ...finding }) };
  return object('ConfigMap', 'shop-backup', { data: { 'report.json': '{}', ...found } });
}

function holdWith(objects: readonly KubeObject[], annotations = {}): ReturnType<typeof emptyStartHold> {
  const view = new ClusterView(Map.groupBy(objects, ({ kind }) => kind as ResourceKind));
  return emptyStartHold(app, { view, object: object('App', 'shop', {}, annotations) as AppObject, now: 0 });
}

test('a new database waits until the pod has found its own location empty', () => {
  for (const objects of [
    [],
    [reported({ state: 'pending' })],
    [reported({ state: 'empty', subject: 'other' })],
  ])
    assert.equal(holdWith(objects)?.state, 'starting');
  assert.equal(holdWith([reported({ state: 'empty' })]), undefined);
});

test('it fails beside a backup, and while the store does not respond', () => {
  const beside = holdWith([reported({ state: 'backup' })]);
  assert.equal(beside?.state, 'failed');
  assert.match(
    beside.problem,
    /restore --from s3:\/\/backups\/shop --key FILE --context NAME --namespace test/,
  );
  assert.match(
    holdWith([reported({ state: 'unknown', problem: 'it is away' })])?.problem ?? '',
    /it is away/,
  );
});

test('an existing database and a restore are never held up', () => {
  const found = reported({ state: 'backup' });
  assert.equal(holdWith([found, object('StatefulSet', 'shop-database')]), undefined);
  assert.equal(holdWith([found, object('PersistentVolumeClaim', 'data-shop-database-0')]), undefined);
  assert.equal(holdWith([found], { [ANNOTATIONS.hold]: NOT_RESTORED_YET }), undefined);
});
