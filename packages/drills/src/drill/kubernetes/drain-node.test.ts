/** Which node a drill drains. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Node, Pod } from '@holdfast/kubernetes/drills';
import { isMoving, mostUsed } from './drain-node.ts';

const node = (name: string, more: object = {}): Node => ({
  apiVersion: 'v1',
  kind: 'Node',
  metadata: { name },
  status: { conditions: [{ type: 'Ready', status: 'True' }] },
  ...more,
});
const pods = (nodeName: string, count: number): Pod[] =>
  Array.from({ length: count }, (_, at) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: `web-${nodeName}-${at}`, labels: { 'holdfast.dev/service': 'web' } },
    spec: { nodeName },
  }));

test('the node with the most instances is drained, preferably one without the virtual users', () => {
  const nodes = [node('a'), node('b'), node('c')];
  const all = [...pods('a', 1), ...pods('b', 3), ...pods('c', 2)];
  assert.equal(mostUsed(nodes, all, undefined), 'b');
  assert.equal(mostUsed(nodes, all, 'b'), 'c');
  assert.equal(mostUsed(nodes, pods('b', 1), 'b'), 'b', 'nobody else has any');
});

test('no node is drained if its pods could not be rescheduled', () => {
  const closed = node('b', { spec: { unschedulable: true } });
  const silent = node('c', { status: { conditions: [] } });
  assert.equal(mostUsed([node('a'), closed, silent], pods('a', 2), undefined), undefined);
  assert.equal(mostUsed([node('a'), node('d')], pods('b', 2), undefined), undefined, 'no instance is there');
});

test('the drain waits for every pod, except one that fits nowhere with its disk', () => {
  const pod = (spec: Pod['spec'], type: string, status: 'True' | 'False', reason = ''): Pod => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'a' },
    spec,
    status: { conditions: [{ type, status, reason }] },
  });
  const disk = { volumes: [{ persistentVolumeClaim: { claimName: 'data' } }] };
  assert.equal(isMoving(pod(disk, 'PodScheduled', 'False', 'Unschedulable')), false);
  assert.equal(isMoving(pod({}, 'PodScheduled', 'False', 'Unschedulable')), true);
  assert.equal(isMoving(pod(disk, 'Ready', 'False')), true);
  assert.equal(isMoving(pod({}, 'Ready', 'True')), false);
});
