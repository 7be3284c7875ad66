import { hasOwnVolumes, type Service } from '@holdfast/spec';

/**
 * Only a StatefulSet can give each instance a volume that its successor gets too, and waits until a pod is gone before it replaces
 * it. A Deployment does not wait after an eviction, whatever its strategy.
 */
export function workloadKind(service: Service): 'Deployment' | 'StatefulSet' {
  return hasOwnVolumes(service) || service.strategy === 'recreate' ? 'StatefulSet' : 'Deployment';
}
