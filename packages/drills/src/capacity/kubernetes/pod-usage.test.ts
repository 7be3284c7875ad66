/** What the metrics server says, by node. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KubeObject } from '@holdfast/kube';
import type { Pod } from '@holdfast/kubernetes/drills';
import { fullestOf } from './pod-usage.ts';

const node = (name: string): KubeObject & { status: object } => ({
  apiVersion: 'v1',
  kind: 'Node',
  metadata: { name },
  status: { capacity: { cpu: '4' } },
});
const pod = (name: string, nodeName: string): Pod => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, labels: { 'holdfast.dev/service': 'web' } },
  spec: { nodeName },
});
const used = (name: string, cpu: string): object => ({ metadata: { name }, usage: { cpu } });
const container = (cpu: string): object => ({ usage: { cpu, memory: '64Mi' } });

test("of the application's nodes, the one with the least headroom is reported", () => {
  const found = fullestOf({
    pods: [pod('web-1', 'a'), pod('web-2', 'b')],
    nodes: [node('a'), node('b'), node('c')],
    ofNodes: [used('a', '900m'), used('b', '3500000000n'), used('c', '4')],
    ofPods: [{ metadata: { name: 'web-2' }, containers: [container('1500m'), container('250000u')] }],
  });
  const usage = { name: 'web-2', service: 'web', cpu: 1.75, memory: 128 * 1024 ** 2 };
  assert.deepEqual(found, { node: 'b', processors: 4, busy: 3.5, pods: [usage] });
});

test("a pod's SQL proxy does not count towards its service", () => {
  const proxy = { name: 'drain', image: '', ports: [{ name: 'holdfast-proxy', containerPort: 1 }] };
  const found = fullestOf({
    pods: [{ ...pod('web-1', 'a'), spec: { nodeName: 'a', initContainers: [proxy] } }],
    nodes: [node('a')],
    ofNodes: [used('a', '2')],
    ofPods: [
      { metadata: { name: 'web-1' }, containers: [container('1'), { name: 'drain', ...container('500m') }] },
    ],
  });
  assert.deepEqual(
    found?.pods.map(({ name, service, cpu }) => [name, service, cpu]),
    [
      ['web-1', 'web', 1],
      ['web-1/drain', undefined, 0.5],
    ],
  );
});

test('nothing is reported without metrics', () => {
  assert.equal(
    fullestOf({ pods: [pod('web-1', 'a')], nodes: [node('a')], ofNodes: [], ofPods: [] }),
    undefined,
  );
});
