import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KubeObject } from '@holdfast/kube';
import { isRefusedForGood, refusalOf, withRefusal, type Workload } from './pod-refusal.ts';

const at = (second: number): string => new Date(second * 1000).toISOString();
const object = (kind: string, metadata: object, more: object = {}): Workload => ({
  apiVersion: '',
  kind,
  metadata: { name: 'a', ...metadata },
  ...more,
});
const pod = (second: number, phase: string): KubeObject =>
  object('Pod', { creationTimestamp: at(second), ownerReferences: [{ uid: 'own' }] }, { status: { phase } });

/** A workload whose pod was refused in the tenth second. */
function refused(kind: string, pods: KubeObject[], uid = 'own'): Workload {
  const note = 'Error creating: pods "a-x7k2p" is forbidden: exceeded quota: pods';
  const event = object('Event', { creationTimestamp: at(10) }, { regarding: { uid: 'own' }, note });
  return withRefusal(object(kind, { uid }, { spec: { replicas: 2 } }), [event], pods);
}

test("a refusal is reported in Kubernetes' words, until the workload has created a pod or is replaced", () => {
  const words = 'Kubernetes refuses its pod: exceeded quota: pods';
  assert.equal(refusalOf(refused('Job', [pod(5, 'Failed')])), words);
  assert.equal(refusalOf(refused('StatefulSet', [pod(10, 'Running')])), words);
  assert.equal(refusalOf(refused('Job', [pod(10, 'Pending')])), undefined);
  assert.equal(refusalOf(refused('StatefulSet', [pod(11, 'Running')])), undefined);
  assert.equal(refusalOf(refused('Job', [], 'its successor')), undefined);
});

test('a refusal fails a release only if it lasts, and no terminating pod is about to make room', () => {
  const job = refused('Job', []);
  const terminating = object('Pod', { deletionTimestamp: at(60) });
  assert.deepEqual(
    [
      isRefusedForGood(job, [], 19_000),
      isRefusedForGood(job, [], 20_000),
      isRefusedForGood(job, [terminating], 20_000),
    ],
    [false, true, false],
  );
});
