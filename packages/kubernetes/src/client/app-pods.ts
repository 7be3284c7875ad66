/** Finds the pods and other objects of an application by their labels. */
import { RESOURCE_TYPES, type KubeClient, type Selector } from '@holdfast/kube';
import { APP_LABEL } from '../platform/objects/names.ts';
import { isConditionTrue, type Pod } from '../platform/observe/kinds.ts';
import type { AppRef } from './app-access.ts';

/** Without components, it selects all of them. */
export function appSelector({ namespace, name }: AppRef, ...components: string[]): Selector {
  const only = components.length === 0 ? '' : `,app.kubernetes.io/name in (${components.join()})`;
  return { namespace, labelSelector: `${APP_LABEL}=${name}${only}` };
}

export async function listPods(client: KubeClient, ref: AppRef, ...components: string[]): Promise<Pod[]> {
  return [...(await client.list<Pod>(RESOURCE_TYPES.Pod, appSelector(ref, ...components))).items];
}

/** Leaves out the pods that are terminating. */
export async function readyPods(client: KubeClient, ref: AppRef, component: string): Promise<Pod[]> {
  const pods = await listPods(client, ref, component);
  return pods.filter((pod) => isConditionTrue(pod, 'Ready') && pod.metadata.deletionTimestamp === undefined);
}
