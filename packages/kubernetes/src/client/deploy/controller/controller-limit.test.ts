import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Pod } from '../../../platform/observe/kinds.ts';
import { sightingOfPods } from './controller-limit.ts';

function pod(uid: string, reason: string, conditions: readonly string[] = []): Pod {
  const status = {
    phase: 'Pending',
    conditions: conditions.map((type) => ({ type, status: 'True' })),
    containerStatuses: [{ name: 'controller', state: { waiting: { reason } } }],
  };
  return { metadata: { name: `holdfast-${uid}`, uid }, spec: {}, status } as unknown as Pod;
}

const PULL = {
  apiVersion: 'events.k8s.io/v1',
  kind: 'Event',
  metadata: { name: 'a' },
  regarding: { uid: '1' },
};

test('a pull is under way until the kubelet reports its failure', () => {
  assert.equal(sightingOfPods([pod('1', 'ContainerCreating')], [PULL]).isUnderWay, true);
  assert.equal(sightingOfPods([pod('1', 'ImagePullBackOff')], [PULL]).isUnderWay, false);
});

test('a pod that cannot get a network or a volume is not under way', () => {
  assert.equal(sightingOfPods([pod('2', 'ContainerCreating')], [PULL]).isUnderWay, false);
});

test('getting a node is a milestone, and being replaced by an equal pod is not', () => {
  const reached = (one: Pod): unknown => sightingOfPods([one], []).milestones;
  assert.deepEqual(reached(pod('1', '', ['PodScheduled'])), ['1 Pending', '1 PodScheduled']);
  assert.deepEqual(reached(pod('1', '')), reached(pod('2', '')));
});
