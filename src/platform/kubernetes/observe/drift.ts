/**
 * Decides whether an object must be applied again. Changes by admission controllers (raised requests, an image from a
 * mirror, a policy's defaults) are the cluster's intent and do not count as drift. Pure.
 */
import { appliedHash } from '../objects/resolved-app.ts';
import { appliedFields } from '../../../kube/managed-fields.ts';
import type { KubeObject } from '../../../kube/kube-object.ts';
import type { Manifest } from '../objects/manifest.ts';
import { differenceOf } from './difference.ts';

/** Returns the path of the first difference that an apply would correct, or undefined if there is none. */
export function driftOf(wanted: Manifest, live: KubeObject): string | undefined {
  if (wanted.kind === 'Secret' && hasStaleOwner(wanted, live)) return 'metadata.ownerReferences';
  // The hash annotation of a Secret does not cover its values.
  const isSame = wanted.kind !== 'Secret' && appliedHash(wanted) === appliedHash(live);
  return differenceOf(wanted, live, isSame ? appliedFields(live) : undefined);
}

/** A Secret's hash annotation does not cover its owner, who would take the passwords along after `delete-data` was removed. */
function hasStaleOwner(wanted: Manifest, live: KubeObject): boolean {
  const applied = appliedFields(live)?.['f:metadata']?.['f:ownerReferences'];
  return wanted.metadata.ownerReferences === undefined && applied !== undefined;
}
