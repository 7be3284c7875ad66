/**
 * Whether an object has to be applied again. What admission makes of an object on its way into the cluster (requests that are
 * raised, an image from a mirror, a policy's defaults) is how this cluster wants it, and no drift. Pure.
 */
import { appliedFields } from '../../../kube/managed-fields.ts';
import type { KubeObject } from '../../../kube/kube-object.ts';
import type { Manifest } from '../objects/manifest.ts';
import { ANNOTATIONS } from '../objects/names.ts';
import { differenceOf } from './difference.ts';

/** Path of the first difference that an apply would correct; undefined when there is none. */
export function driftOf(wanted: Manifest, live: KubeObject): string | undefined {
  const markOf = ({ metadata }: KubeObject): string | undefined =>
    metadata.annotations?.[ANNOTATIONS.applied];
  // The mark of a Secret does not tell its values.
  const isSame = wanted.kind !== 'Secret' && markOf(wanted) === markOf(live);
  return differenceOf(wanted, live, isSame ? appliedFields(live) : undefined);
}
