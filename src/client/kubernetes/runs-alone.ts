import type { KubeClient } from '../../kube/kube-client.ts';
import { unlessForbidden } from '../../kube/kube-error.ts';
import { RESOURCE_TYPES } from '../../kube/kube-object.ts';
import { namesOf } from '../../platform/kubernetes/objects/names.ts';
import type { Pod, StatefulSet } from '../../platform/kubernetes/observe/kinds.ts';
import { areMembers, isSingleServer } from '../../platform/kubernetes/observe/observe-members.ts';
import type { AppRef } from './app-access.ts';

/**
 * A single server has only one port, also while its change to several is held back. A role that may not read the StatefulSet
 * gets the port of the desired topology.
 */
export async function runsAlone(client: KubeClient, { namespace, name }: AppRef): Promise<boolean> {
  const set = await client
    .get<StatefulSet>(RESOURCE_TYPES.StatefulSet, { namespace, name: namesOf(name).database })
    .catch(unlessForbidden);
  const first = await client
    .get<Pod>(RESOURCE_TYPES.Pod, { namespace, name: `${namesOf(name).database}-0` })
    .catch(unlessForbidden);
  return (set !== undefined && !areMembers(set)) || isSingleServer(first);
}
