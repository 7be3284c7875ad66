import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Database } from '@holdfast/spec';
import { databaseClaim, impossibleChange, pendingGrowth, possibleChange } from './claim-change.ts';
import type { Condition, PersistentVolumeClaim } from './kinds.ts';

const GIBIBYTE = 1024 ** 3;
const CLASSES = [
  { ...storageClass('fast'), allowVolumeExpansion: true },
  { ...storageClass('rigid'), allowVolumeExpansion: false },
];

function storageClass(name: string) {
  return { apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass', metadata: { name } };
}

function database(storage: number, storageClass?: string): Database {
  const named = storageClass === undefined ? {} : { storageClass };
  return { topology: 'single', instances: 1, name: 'app', memory: GIBIBYTE, storage, ...named };
}

function claim(phase: string, storageClassName?: string): PersistentVolumeClaim {
  const spec = { resources: { requests: { storage: '2Gi' } } };
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: 'data' },
    spec: storageClassName === undefined ? spec : { ...spec, storageClassName },
    status: { phase },
  };
}

const changeOf = (desired: Database, live: PersistentVolumeClaim): object | undefined =>
  possibleChange(databaseClaim(desired), live, CLASSES)?.patch;

test('a claim without a class gets the one that was named', () => {
  const patch = { spec: { storageClassName: 'fast' } };
  assert.deepEqual(changeOf(database(2 * GIBIBYTE, 'fast'), claim('Pending')), patch);
  assert.equal(changeOf(database(2 * GIBIBYTE), claim('Pending')), undefined);
});

test('a claim that has a class keeps it', () => {
  assert.equal(changeOf(database(2 * GIBIBYTE, 'rigid'), claim('Bound', 'fast')), undefined);
});

test('a volume grows where its class allows that, and never shrinks', () => {
  const patch = { spec: { resources: { requests: { storage: '3Gi' } } } };
  assert.deepEqual(changeOf(database(3 * GIBIBYTE), claim('Bound', 'fast')), patch);
  assert.equal(changeOf(database(3 * GIBIBYTE), claim('Bound', 'rigid')), undefined);
  assert.equal(changeOf(database(3 * GIBIBYTE), claim('Pending', 'fast')), undefined);
  assert.equal(changeOf(database(2 * GIBIBYTE), claim('Bound', 'fast')), undefined);
  assert.equal(changeOf(database(GIBIBYTE), claim('Bound', 'fast')), undefined);
});

const problemOf = (desired: Database, live: PersistentVolumeClaim): string =>
  impossibleChange(databaseClaim(desired), live, CLASSES) ?? 'none';

test('an impossible volume change is reported with what to write instead', () => {
  assert.match(
    problemOf(database(GIBIBYTE), claim('Bound', 'fast')),
    /has 2Gi and never shrinks\. Write storage: 2Gi/,
  );
  assert.match(
    problemOf(database(2 * GIBIBYTE, 'rigid'), claim('Bound', 'fast')),
    /cannot be changed\. Write storageClass: fast/,
  );
  assert.match(
    problemOf(database(3 * GIBIBYTE), claim('Bound', 'rigid')),
    /rigid does not let the volume grow beyond 2Gi/,
  );
  assert.match(
    problemOf(database(3 * GIBIBYTE), claim('Bound', 'gone')),
    /gone does not let the volume grow/,
  );
});

test('nothing is reported for a change that is done or in progress', () => {
  assert.equal(problemOf(database(2 * GIBIBYTE), claim('Bound', 'rigid')), 'none');
  assert.equal(problemOf(database(2 * GIBIBYTE, 'fast'), claim('Bound', 'fast')), 'none');
  assert.equal(problemOf(database(3 * GIBIBYTE), claim('Bound', 'fast')), 'none');
  assert.equal(problemOf(database(2 * GIBIBYTE, 'fast'), claim('Pending')), 'none');
});

test('a volume that stays below its request is reported with the condition of its claim, and blocks no deployment', () => {
  const withStatus = (storage: string, ...conditions: Condition[]): PersistentVolumeClaim => ({
    ...claim('Bound', 'fast'),
    status: { phase: 'Bound', capacity: { storage }, conditions },
  });
  const failed = { type: 'ControllerResizeError', status: 'True', message: 'rate exceeded' } as const;
  assert.match(pendingGrowth(withStatus('1Gi')) ?? '', /has 1Gi, and has not grown to 2Gi \(no driver/);
  assert.match(pendingGrowth(withStatus('1Gi', failed)) ?? '', /\(ControllerResizeError: rate exceeded\)/);
  for (const fine of [withStatus('2Gi'), withStatus('10Gi'), claim('Pending')])
    assert.equal(pendingGrowth(fine), undefined);
  assert.equal(problemOf(database(2 * GIBIBYTE), withStatus('1Gi', failed)), 'none');
});
