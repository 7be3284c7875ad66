/** Limits the wait for the controller's pods, which may first need a node and an image. */
import { OperationError, valueAt } from '@holdfast/base';
import { patientLimit, type PatientLimit, type Sighting } from '@holdfast/base/liveness';
import { RESOURCE_TYPES, unlessForbidden, type KubeClient, type KubeObject } from '@holdfast/kube';
import { CONTROLLERS } from '../../../platform/objects/names.ts';
import type { Pod } from '../../../platform/observe/kinds.ts';

/** How long the pods may be without progress, in ms. */
const LONGEST_STALL = 300_000;

export function controllerLimit(client: KubeClient, namespace: string): PatientLimit {
  return patientLimit(LONGEST_STALL, async () => {
    const [pods, events] = await Promise.all([
      client.list<Pod>(RESOURCE_TYPES.Pod, { namespace, ...CONTROLLERS }),
      client
        .list(RESOURCE_TYPES.Event, { namespace, fieldSelector: 'reason=Pulling' })
        .catch(unlessForbidden),
    ]);
    return sightingOfPods(pods.items, events?.items ?? []);
  });
}

export function noProgress(namespace: string): OperationError {
  return new OperationError(
    `the controller is not ready, and its pods have made no progress for ${LONGEST_STALL / 60_000} minutes; see: kubectl describe pods --namespace ${namespace}`,
  );
}

/**
 * A pull that fails or stalls changes the container's reason, so one that still has the first reason is under way. Pure.
 * @param pulls the Events with the reason `Pulling`
 */
export function sightingOfPods(pods: readonly Pod[], pulls: readonly KubeObject[]): Sighting {
  const pulling = new Set(pulls.map((event) => valueAt(event, 'regarding', 'uid')));
  const isCreating = ({ status }: Pod): boolean =>
    status?.containerStatuses?.some(({ state }) => state?.waiting?.reason === 'ContainerCreating') === true;
  const reached = pods.flatMap(({ status }) => [
    String(status?.phase),
    ...(status?.conditions ?? []).filter((one) => one.status === 'True').map(({ type }) => type),
  ]);
  return {
    milestones: [...Map.groupBy(reached, String)].map(([stage, all]) => `${all.length} ${stage}`),
    isUnderWay: pods.some((pod) => isCreating(pod) && pulling.has(pod.metadata.uid)),
  };
}
