import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KubeClient } from '@holdfast/kube';
import { ClusterControl } from './app-control.ts';

test('an instance count is awaited until the controller has seen it, and may change afterwards', async () => {
  let wanted = 2;
  const read = (): Promise<object> =>
    Promise.resolve({
      metadata: { name: 'shop', generation: 1 },
      spec: { name: 'shop', services: { web: { image: 'web:1', instances: { min: 2, max: 4 } } } },
      status: {
        observedGeneration: 1,
        conditions: [{ type: 'Ready', status: 'True' }],
        services: [{ name: 'web', wanted, ready: wanted, instances: [] }],
      },
    });
  const client = { get: read, mergePatch: read } as unknown as KubeClient;
  const control = new ClusterControl({ client, ref: { namespace: 'shop', name: 'shop' } });
  assert.equal((await control.scale({ web: 3 })).state, 'changing');
  for (wanted of [3, 4]) assert.equal((await control.status()).state, 'ready');
});
