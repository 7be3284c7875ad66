import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KubeObject } from '@holdfast/kube';
import { ClusterView, type ResourceKind } from '../cluster-view.ts';
import type { Pod } from './kinds.ts';
import { heldVolume } from './lost-node.ts';

function adviceFor(accessMode: string, ready: string, deletionTimestamp?: string): string | undefined {
  const objects = [
    { kind: 'Node', metadata: { name: 'a' }, status: { conditions: [{ type: 'Ready', status: ready }] } },
    {
      kind: 'PersistentVolumeClaim',
      metadata: { namespace: 'shop', name: 'files' },
      spec: { accessModes: [accessMode] },
    },
  ] as unknown as KubeObject[];
  const pod = {
    metadata: { namespace: 'shop', name: 'web', deletionTimestamp },
    spec: { nodeName: 'a', volumes: [{ name: 'files', persistentVolumeClaim: { claimName: 'files' } }] },
  } as unknown as Pod;
  return heldVolume([pod], new ClusterView(Map.groupBy(objects, ({ kind }) => kind as ResourceKind)));
}

test('the taint is recommended only for a disk that a pod on a lost node still holds', () => {
  const evicted = '2026-01-01T00:00:00Z';
  assert.match(adviceFor('ReadWriteOnce', 'Unknown', evicted) ?? '', /volume files .*kubectl taint nodes a /);
  assert.equal(adviceFor('ReadWriteMany', 'Unknown', evicted), undefined);
  assert.equal(adviceFor('ReadWriteOnce', 'True', evicted), undefined);
  assert.equal(adviceFor('ReadWriteOnce', 'Unknown'), undefined);
});
