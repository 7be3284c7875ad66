/**
 * Decides whether an object must be applied again. Changes by admission controllers (raised requests, an image from a
 * mirror, a policy's defaults) are the cluster's intent and do not count as drift. Pure.
 */
import { appliedFields, type KubeObject } from '@holdfast/kube';
import { appliedHash } from '../objects/resolved-app.ts';
import type { Manifest } from '../objects/manifest.ts';
import { differenceOf } from './difference.ts';

/** Returns the path of the first difference that an apply would correct, or undefined if there is none. */
export function driftOf(desired: Manifest, live: KubeObject): string | undefined {
  if (desired.kind === 'Secret' && hasStaleOwner(desired, live)) return 'metadata.ownerReferences';
  // The hash annotation of a Secret does not cover its values.
  const isSame = desired.kind !== 'Secret' && appliedHash(desired) === appliedHash(live);
  return differenceOf(desired, live, isSame ? appliedFields(live) : undefined);
}

/** A Secret's hash annotation does not cover its owner, who would take the passwords along after `delete-data` was removed. */
function hasStaleOwner(desired: Manifest, live: KubeObject): boolean {
  const applied = appliedFields(live)?.['f:metadata']?.['f:ownerReferences'];
  return desired.metadata.ownerReferences === undefined && applied !== undefined;
}
