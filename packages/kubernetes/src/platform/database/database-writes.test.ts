import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KubeClient } from '@holdfast/kube';
import { NO_LEASE } from '@holdfast/mariadb-ha/cluster';
import type { ClusterView } from '../cluster-view.ts';
import { DatabaseWrites } from './database-writes.ts';
import type { Manifest } from '../objects/manifest.ts';
import type { AppObject } from '../observe/kinds.ts';

interface SetFacts {
  readonly replicas: number;
  readonly type?: string;
}

function setOf({ replicas, type }: SetFacts): Manifest {
  const metadata = { namespace: 'shop', name: 'shop-database' };
  const strategy = type === undefined ? {} : { updateStrategy: { type } };
  return { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata, spec: { replicas, ...strategy } };
}

/** Returns the writes that precede applying the next StatefulSet. */
async function doneTo(live: SetFacts, next: SetFacts, leaseVersion = 0): Promise<readonly string[]> {
  const done: string[] = [];
  const mapOf = (version: number) => ({
    metadata: {},
    data: { lease: JSON.stringify({ ...NO_LEASE, version }) },
  });
  const client = {
    list: async () => ({ items: [mapOf(leaseVersion)] }),
    mergePatch: async (
      _type: unknown,
      _ref: unknown,
      { spec, data }: { spec: object; data?: { lease: string } },
    ) =>
      void done.push(
        data ? `becomesSingle ${JSON.parse(data.lease).becomesSingle}` : `change ${JSON.stringify(spec)}`,
      ),
    remove: async (_type: unknown, _ref: unknown, { propagation }: { readonly propagation: string }) =>
      void done.push(`remove ${propagation}`),
  } as unknown as KubeClient;
  const object = { metadata: { namespace: 'shop', name: 'shop' } } as AppObject;
  const writes = new DatabaseWrites({
    client,
    object,
    view: { get: () => mapOf(0) } as unknown as ClusterView,
  });
  assert.equal(await writes.replace(setOf(next), setOf(live)), done.length > 0 || leaseVersion > 0);
  return done;
}

test('on a change to a single server the others stop first, and that one is left running', async () => {
  const single = { replicas: 1 };
  assert.deepEqual(await doneTo({ replicas: 3, type: 'OnDelete' }, single), [
    'becomesSingle true',
    'change {"replicas":1}',
  ]);
  assert.deepEqual(await doneTo({ replicas: 3, type: 'OnDelete' }, single, 1), [], 'the lease has changed');
  assert.deepEqual(await doneTo({ replicas: 1, type: 'OnDelete' }, single), ['remove Orphan']);
});

test('a single server’s pod stays while its StatefulSet is recreated for several, and one of the same kind is updated in place', async () => {
  const several = { replicas: 3, type: 'OnDelete' };
  assert.deepEqual(await doneTo({ replicas: 1, type: 'RollingUpdate' }, several), ['remove Orphan']);
  assert.deepEqual(await doneTo({ replicas: 5, type: 'OnDelete' }, several), []);
  assert.deepEqual(await doneTo({ replicas: 1, type: 'RollingUpdate' }, { replicas: 1 }), []);
});
