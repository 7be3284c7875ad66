import assert from 'node:assert/strict';
import { test } from 'node:test';
import { componentState } from './component-state.ts';
import type { Deployment, Pod } from './kinds.ts';

test('a component is not ready when all its ready pods are on silent nodes', () => {
  const deployment = { status: { availableReplicas: 1 } } as Deployment;
  const on = (nodeName: string): Pod =>
    ({
      metadata: { labels: { 'app.kubernetes.io/name': 'router' } },
      spec: { nodeName },
      status: { conditions: [{ type: 'Ready', status: 'True' }] },
    }) as unknown as Pod;
  const stateOf = (...pods: Pod[]): unknown =>
    componentState('router', { deployment, pods, silent: new Set(['b']) });
  assert.deepEqual(stateOf(on('a'), on('b')), { state: 'ready' });
  assert.deepEqual(stateOf(on('b')), { state: 'starting', problem: 'node b does not answer' });
});
