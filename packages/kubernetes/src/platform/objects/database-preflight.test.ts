import assert from 'node:assert/strict';
import { test } from 'node:test';
import { valueAt } from '@holdfast/base';
import type { KubeObject } from '@holdfast/kube';
import type { ManagedDatabase } from '@holdfast/spec';
import { appFromData } from '@holdfast/spec/parse';
import { FULL } from '../../../test/simulation/rendered.ts';
import { databasePreflightJob, type DatabaseChange } from './database-preflight.ts';

function set(image: string, cpu: string, memory: string): KubeObject {
  const container = {
    name: 'database',
    image,
    imagePullPolicy: 'IfNotPresent',
    resources: { requests: { cpu, memory } },
  };
  const spec = { template: { spec: { containers: [container] } } };
  return {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: { name: 'shop-database' },
    spec,
  } as KubeObject;
}

const live = set('holdfast-database:1', '100m', '384Mi');

function trialOf(desired: KubeObject, keys = {}, over: Partial<DatabaseChange> = {}): object | undefined {
  const app = appFromData({ ...FULL, database: { ...FULL.database, ...keys } });
  const change = { desired, live, ready: ['shop-database-0'], hasNewSettings: false, ...over };
  return databasePreflightJob({ ...app, database: app.database as ManagedDatabase }, change, {
    namespace: 'shop',
  });
}

const containerOf = (job: object | undefined): unknown =>
  valueAt(job, 'spec', 'template', 'spec', 'containers', '0');
const requestOf = (job: object | undefined): string => String(valueAt(containerOf(job), 'env', '0', 'value'));

test('the same image with no more resources needs no preflight', () => {
  assert.equal(trialOf(set('holdfast-database:1', '0.1', '384Mi')), undefined);
  assert.equal(trialOf(set('holdfast-database:1', '50m', '256Mi')), undefined);
});

test('the preflight requests only the resources beyond those of the running server', () => {
  const container = containerOf(trialOf(set('holdfast-database:1', '1', '1Gi')));
  assert.deepEqual(valueAt(container, 'resources'), { requests: { cpu: '900m', memory: '640Mi' } });
});

test('a new image gets a preflight', () => {
  const container = containerOf(trialOf(set('holdfast-database:2', '100m', '384Mi')));
  assert.equal(valueAt(container, 'image'), 'holdfast-database:2');
  assert.deepEqual(valueAt(container, 'resources'), { requests: { cpu: '0', memory: '0' } });
});

test('with several servers a new image is compared with every ready one, and more resources need no preflight', () => {
  const keys = { topology: 'galera' };
  const ready = ['shop-database-0', 'shop-database-2'];
  const job = trialOf(set('holdfast-database:2', '100m', '384Mi'), keys, { ready });
  assert.deepEqual(Object.keys(valueAt(JSON.parse(requestOf(job)), 'agents') as object), ready);
  assert.equal(trialOf(set('holdfast-database:1', '1', '1Gi'), keys, { ready }), undefined);
});

test('settings are checked even for a new database, on any node, and Kubernetes expands nothing in them', () => {
  const settings = { ft_boolean_syntax: '$$ $(POD_IP)' };
  const job = trialOf(live, { settings }, { live: undefined, ready: [], hasNewSettings: true });
  assert.deepEqual(valueAt(JSON.parse(requestOf(job)), 'settings'), settings);
  assert.doesNotMatch(requestOf(job), /\$/);
  assert.equal(valueAt(job, 'spec', 'template', 'spec', 'affinity'), undefined);
  assert.equal(trialOf(live, {}, { live: undefined, ready: [] }), undefined);
});
