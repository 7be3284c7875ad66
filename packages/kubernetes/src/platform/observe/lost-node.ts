/** Explains what to do about a disk that is attached to an unreachable node. Pure. */
import type { ClusterView } from '../cluster-view.ts';
import { SHARED } from '../volumes/volume-claims.ts';
import { isOnUnreachableNode, unreachableNodes, type PersistentVolumeClaim, type Pod } from './kinds.ts';

/** Two nodes must never write to one disk, so Kubernetes waits until an operator confirms that the first is off. */
export function notMoved(explanation: string, node = ''): string {
  return (
    `node ${node} does not answer. ${explanation}. ` +
    `If the machine is certainly off: kubectl taint nodes ${node} node.kubernetes.io/out-of-service=nodeshutdown:NoExecute`
  );
}

/** Returns the advice if one of these pods was given up on, but keeps its successor from getting a volume. */
export function heldVolume(pods: readonly Pod[], view: ClusterView): string | undefined {
  const silent = unreachableNodes(view.all('Node'));
  for (const pod of pods) {
    const { metadata, spec } = pod;
    if (metadata.deletionTimestamp === undefined || !isOnUnreachableNode(pod, silent)) continue;
    const claim = (spec.volumes ?? [])
      .flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? [])
      .map((name) => view.get<PersistentVolumeClaim>('PersistentVolumeClaim', { ...metadata, name }))
      .find((found) => found?.spec?.accessModes?.includes(SHARED) === false);
    if (claim !== undefined)
      return notMoved(
        `The volume ${claim.metadata.name} is not moved while it may still be in use there`,
        spec.nodeName,
      );
  }
  return undefined;
}

/** Returns the advice if one of these pods, beside which no other may start, was given up on but is not known to have stopped. */
export function heldSuccessor(pods: readonly Pod[], view: ClusterView): string | undefined {
  const silent = unreachableNodes(view.all('Node'));
  const lost = pods.find(
    (pod) => pod.metadata.deletionTimestamp !== undefined && isOnUnreachableNode(pod, silent),
  );
  return (
    lost && notMoved(`${lost.metadata.name} is not replaced while it may still run there`, lost.spec.nodeName)
  );
}
