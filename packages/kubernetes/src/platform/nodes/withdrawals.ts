/**
 * Chooses the pods on silent nodes that are marked as not ready, which takes them out of every Service. A kubelet that is alive undoes
 * that within 10 s, so it needs no second witness. The last ready pod of a part is never marked. Pure.
 */
import { valueAt } from '@holdfast/base';
import {
  keyOf,
  SERVICE_NAME_LABEL,
  type EndpointSlice,
  type KubeObject,
  type SliceEndpoint,
} from '@holdfast/kube';
import { APP_LABEL, SERVICE_LABEL } from '../objects/names.ts';
import { conditionOf, isConditionTrue, type Condition, type Pod } from '../observe/kinds.ts';

const REASON = 'NodeSilent';

interface Nodes {
  has(node: string): boolean;
}

export function podsToWithdraw(pods: readonly Pod[], silent: Nodes): Pod[] {
  const served = servedParts(pods, silent);
  return pods.filter(
    (pod) => silent.has(pod.spec.nodeName ?? '') && isConditionTrue(pod, 'Ready') && served.has(partOf(pod)),
  );
}

/** Returns the parts that have a ready pod on another node. */
export function servedParts(pods: readonly Pod[], silent: Nodes): Set<string> {
  const serves = (pod: Pod): boolean =>
    !silent.has(pod.spec.nodeName ?? '') &&
    isConditionTrue(pod, 'Ready') &&
    pod.metadata.deletionTimestamp === undefined;
  return new Set(pods.filter(serves).map(partOf));
}

/** A service may have a component's name. */
export function partOf({ metadata: { namespace, labels = {} } }: Pod): string {
  return [namespace, labels[APP_LABEL], labels['app.kubernetes.io/name'], labels[SERVICE_LABEL]].join('/');
}

/** Returns the patch of a pod's status. */
export function withdrawal({ metadata: { resourceVersion }, spec, status }: Pod, now: number): object {
  const notReady: Condition = {
    type: 'Ready',
    status: 'False',
    reason: REASON,
    message: `node ${spec.nodeName} does not answer`,
    lastTransitionTime: new Date(now).toISOString(),
  };
  const conditions = status?.conditions?.map((one) => (one.type === 'Ready' ? notReady : one));
  return { metadata: { resourceVersion }, status: { conditions } };
}

export function isWithdrawn(pod: Pod): boolean {
  return conditionOf(pod, 'Ready')?.reason === REASON;
}

/** Returns the keys of the Services that lead only to ready pods. */
export function readyOnlyServices(services: readonly KubeObject[]): string[] {
  return services
    .filter((one) => valueAt(one, 'spec', 'publishNotReadyAddresses') !== true)
    .map(({ metadata }) => keyOf(metadata));
}

/**
 * Returns the patch that Kubernetes' controller manager owes a slice of one of these Services, if any. It may have been lost with the
 * node. Its successor arrives at the same result from the pods, and undoes the patch if they are ready again.
 */
export function sliceWithdrawal(
  { metadata, endpoints }: EndpointSlice,
  services: ReadonlySet<string>,
  withdrawn: readonly Pod[],
): object | undefined {
  const service = keyOf({ ...metadata, name: metadata.labels?.[SERVICE_NAME_LABEL] ?? '' });
  const uids = new Set(withdrawn.map((pod) => pod.metadata.uid));
  const isStale = ({ targetRef, conditions }: SliceEndpoint): boolean =>
    uids.has(targetRef?.uid) && (conditions?.serving ?? conditions?.ready) !== false;
  if (!services.has(service) || endpoints?.some(isStale) !== true) return undefined;
  return {
    metadata: { resourceVersion: metadata.resourceVersion },
    endpoints: endpoints.map((one) =>
      isStale(one) ? { ...one, conditions: { ...one.conditions, ready: false, serving: false } } : one,
    ),
  };
}
