/** Destroys a database member's disk on a cluster. The StatefulSet replaces the deleted claim and pod. */
import type { App } from '../../app/model.ts';
import { OperationError } from '../../base/errors.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { RESOURCE_TYPES } from '../../kube/kube-object.ts';
import { databaseServers } from '../../platform/kubernetes/objects/names.ts';
import { isConditionTrue, type Pod } from '../../platform/kubernetes/observe/kinds.ts';
import type { MemberDisk } from '../faults/lose-disk.ts';
import { killContainer } from './kill-container.ts';

interface DiskTarget {
  readonly client: KubeClient;
  readonly app: App;
  readonly namespace: string;
}

export function clusterDisk(
  { client, app, namespace }: DiskTarget,
  id: string,
  signal: AbortSignal,
): MemberDisk {
  const server = databaseServers(app).find(({ pod }) => pod === id);
  if (server === undefined) throw new OperationError(`${id} is not a member of the database of ${app.name}`);
  const pod = { namespace, name: id };
  const claim = { namespace, name: server.claim };
  const claimUid = async (): Promise<string | undefined> =>
    (await client.get(RESOURCE_TYPES.PersistentVolumeClaim, claim))?.metadata.uid;
  let lostUid: string | undefined;
  return {
    lose: async () => {
      lostUid = await claimUid();
      if (lostUid === undefined) return `${id} has no claim ${claim.name}`;
      // Kubernetes keeps the claim until the pod is gone.
      await client.remove(RESOURCE_TYPES.PersistentVolumeClaim, claim, { uid: lostUid });
      try {
        // The container is killed first, because deleting the pod alone would give the primary time for a switchover.
        return await killContainer(client, { pod, container: 'database' }, signal);
      } finally {
        await client.remove(RESOURCE_TYPES.Pod, pod, { gracePeriodSeconds: 0 });
      }
    },
    isReplaced: async () => {
      if ([undefined, lostUid].includes(await claimUid())) return false;
      const found = await client.get<Pod>(RESOURCE_TYPES.Pod, pod);
      return found !== undefined && isConditionTrue(found, 'Ready');
    },
  };
}
