import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KubeApiError, type KubeClient } from '@holdfast/kube';
import { clusterSecrets } from './secrets.ts';

test('a new secret is said to replace instances only where an App may exist', async () => {
  const replaces = async (found: readonly object[] | number): Promise<boolean> => {
    const list = async (): Promise<object> =>
      typeof found === 'number' ? Promise.reject(new KubeApiError('list', found, {})) : { items: found };
    const client = { list } as unknown as KubeClient;
    return (await clusterSecrets({ client, namespace: 'team' }).whenApplied()).includes('replaced');
  };
  assert.deepEqual(await Promise.all([[], 404, [{}], 403].map(replaces)), [false, false, true, true]);
});
