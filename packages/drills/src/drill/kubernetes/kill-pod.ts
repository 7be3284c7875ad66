import type { KubeClient } from '../../../../kube/src/kube-client.ts';
import { RESOURCE_TYPES, type KubeObject } from '../../../../kube/src/kube-object.ts';
import { runsAlone } from '../../../../kubernetes/src/platform/objects/recreate.ts';

/**
 * Ends an instance as abruptly as is safe. A forced deletion removes the pod before its process has ended, so the successor of one
 * with `strategy: recreate` would start beside it.
 */
export async function killPod(client: KubeClient, { metadata }: KubeObject): Promise<void> {
  await client.remove(RESOURCE_TYPES.Pod, metadata, { gracePeriodSeconds: runsAlone(metadata) ? 1 : 0 });
}
