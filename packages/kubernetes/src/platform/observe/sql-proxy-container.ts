/** Finds the SQL proxy in pods. Pure. */
import { isSqlProxy, type SidecarImage } from '../objects/sidecar.ts';
import { time, type ContainerSpec, type Pod } from './kinds.ts';

export function sqlProxyContainer({ spec }: Pod): ContainerSpec | undefined {
  return spec.initContainers?.find(isSqlProxy);
}

/**
 * Returns the image of the newest SQL proxy in an application's pods. A client cannot name the image itself, and such a pod also shows
 * that the controller provides the proxy's Secret keys and NetworkPolicies.
 */
export function newestSidecarImage(pods: readonly Pod[]): SidecarImage | undefined {
  const created = ({ metadata }: Pod): number => time(metadata.creationTimestamp) ?? 0;
  const [newest] = pods
    .toSorted((a, b) => created(b) - created(a))
    .flatMap((pod) => sqlProxyContainer(pod) ?? []);
  return newest && { holdfast: newest.image, pullPolicy: newest.imagePullPolicy ?? 'IfNotPresent' };
}
