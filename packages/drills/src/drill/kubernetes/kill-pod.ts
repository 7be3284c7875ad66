import { RESOURCE_TYPES, type KubeClient, type KubeObject } from '@holdfast/kube';
import { runsAlone } from '@holdfast/kubernetes/drills';

/**
 * Ends an instance as abruptly as is safe. A forced deletion removes the pod before its process has ended, so the successor of one
 * with `strategy: recreate` would start beside it.
 */
export async function killPod(client: KubeClient, { metadata }: KubeObject): Promise<void> {
  await client.remove(RESOURCE_TYPES.Pod, metadata, { gracePeriodSeconds: runsAlone(metadata) ? 1 : 0 });
}
