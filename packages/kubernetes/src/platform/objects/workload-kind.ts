import type { Service } from '../../../../spec/src/model.ts';
import { hasOwnVolumes } from '../../../../spec/src/volumes.ts';

/**
 * Only a StatefulSet can give each instance a volume that its successor gets too, and waits until a pod is gone before it replaces
 * it. A Deployment does not wait after an eviction, whatever its strategy.
 */
export function workloadKind(service: Service): 'Deployment' | 'StatefulSet' {
  return hasOwnVolumes(service) || service.strategy === 'recreate' ? 'StatefulSet' : 'Deployment';
}
