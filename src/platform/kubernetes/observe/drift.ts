/**
 * Decides whether an object must be applied again. Changes by admission controllers (raised requests, an image from a
 * mirror, a policy's defaults) are the cluster's intent and do not count as drift. Pure.
 */
import { appliedFields } from '../../../kube/managed-fields.ts';
import type { KubeObject } from '../../../kube/kube-object.ts';
import type { Manifest } from '../objects/manifest.ts';
import { ANNOTATIONS } from '../objects/names.ts';
import { differenceOf } from './difference.ts';

/** Returns the path of the first difference that an apply would correct, or undefined if there is none. */
export function driftOf(wanted: Manifest, live: KubeObject): string | undefined {
  const markOf = ({ metadata }: KubeObject): string | undefined =>
    metadata.annotations?.[ANNOTATIONS.applied];
  // The hash annotation of a Secret does not cover its values.
  const isSame = wanted.kind !== 'Secret' && markOf(wanted) === markOf(live);
  return differenceOf(wanted, live, isSame ? appliedFields(live) : undefined);
}
