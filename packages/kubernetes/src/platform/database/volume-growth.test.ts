import assert from 'node:assert/strict';
import { test } from 'node:test';
import { valueAt } from '@holdfast/base';
import type { App } from '@holdfast/spec';
import { appFromData } from '@holdfast/spec/parse';
import { databaseServers } from '../objects/names.ts';
import { databaseClaim, impossibleChange, type StorageClass } from '../observe/claim-change.ts';
import type { PersistentVolumeClaim } from '../observe/kinds.ts';
import { growthSteps } from './volume-growth.ts';

const GIB = 1024 ** 3;
const shop = (database: object = { maxStorage: '20Gi' }): App =>
  appFromData({
    name: 'shop',
    services: { web: { image: 'web' } },
    database: { topology: 'replication', instances: 2, ...database },
  });
const classes = (allowVolumeExpansion = true): StorageClass[] => [
  { apiVersion: 'v1', kind: 'StorageClass', metadata: { name: 'disk' }, allowVolumeExpansion },
];
const claim = (name: string, storage: string, component = 'database'): PersistentVolumeClaim => ({
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: { name, labels: { 'app.kubernetes.io/name': component } },
  spec: { storageClassName: 'disk', resources: { requests: { storage } } },
  status: { phase: 'Bound' },
});

/** @param sizes those of the two servers, and of the scratch volume @param filling in GiB */
function grown(
  sizes: readonly string[],
  filling: readonly number[],
  app = shop(),
  mayGrow = true,
): unknown[] {
  const names = [...databaseServers(app).map((server) => server.claim), 'shop-backup-x-scratch'];
  const claims = sizes.map((size, n) => claim(names[n] ?? '', size, n < 2 ? 'database' : 'backup'));
  const steps = growthSteps(
    app,
    { claims, classes: classes(mayGrow) },
    filling.map((size) => size * GIB),
  );
  return steps.map((step) => valueAt(step, 'patch', 'spec', 'resources', 'requests', 'storage'));
}

test('when one volume fills up, all grow by half, and only once for each report', () => {
  assert.deepEqual(grown(['10Gi', '10Gi', '10Gi'], [9.8]), ['15Gi', '15Gi', '15Gi']);
  assert.deepEqual(grown(['15Gi', '15Gi', '15Gi'], [9.8]), []);
  assert.deepEqual(grown(['15Gi', '10Gi'], []), ['15Gi'], 'a new server catches up');
});

test('a volume grows only up to the limit, with a limit, and where its class allows it', () => {
  assert.deepEqual(grown(['15Gi', '15Gi'], [14.8]), ['20Gi', '20Gi']);
  assert.deepEqual(grown(['20Gi', '20Gi'], [19.8]), []);
  assert.deepEqual(grown(['10Gi', '10Gi'], []), []);
  assert.deepEqual(grown(['10Gi', '10Gi'], [9.8], shop({})), []);
  assert.deepEqual(grown(['10Gi', '10Gi'], [9.8], shop(), false), []);
});

test('a grown volume is no problem, but a limit without effect is', () => {
  const problem = (size: string, mayGrow: boolean): string | undefined =>
    impossibleChange(databaseClaim(shop().database), claim('data', size), classes(mayGrow));
  assert.equal(problem('15Gi', true), undefined);
  assert.match(problem('10Gi', false) ?? '', /maxStorage is 20Gi, but the storage class disk does not let/);
  assert.match(problem('30Gi', true) ?? '', /never shrinks. Write maxStorage: 30Gi/);
  assert.throws(
    () => shop({ maxStorage: '5Gi' }),
    /maxStorage: expected at least the size of database.storage/,
  );
});
