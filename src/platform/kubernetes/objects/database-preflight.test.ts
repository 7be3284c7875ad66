import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FULL } from '../../../../test/simulation/rendered.ts';
import { appFromData } from '../../../app/parse.ts';
import { valueAt } from '../../../base/raw-value.ts';
import type { KubeObject } from '../../../kube/kube-object.ts';
import { databasePreflightJob } from './database-preflight.ts';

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
const trialOf = (wanted: KubeObject): object | undefined =>
  databasePreflightJob(appFromData(FULL), { wanted, live }, { namespace: 'shop' });
const containerOf = (job: object | undefined): unknown =>
  valueAt(job, 'spec', 'template', 'spec', 'containers', '0');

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
