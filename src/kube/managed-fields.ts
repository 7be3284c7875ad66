/**
 * Server-side apply's bookkeeping: who set which fields
 * (https://kubernetes.io/docs/reference/using-api/server-side-apply/#field-management). It is often longer than the object itself.
 */
import type { KubeObject, ObjectMeta } from './kube-object.ts';

/** Fields by their names (`f:spec`), items of lists by their keys (`k:{"name":"http"}`); an empty one is set with all that is in it. */
export interface FieldTree {
  readonly [step: string]: FieldTree;
}

interface Entry {
  readonly manager?: string;
  readonly operation?: string;
  readonly subresource?: string;
  readonly fieldsV1?: FieldTree;
}

type Managed = ObjectMeta & { readonly managedFields?: readonly Entry[] };

/** @param appliedBy whose applied fields stay; nobody's without it */
export function withoutManagedFields<T extends KubeObject>(object: T, appliedBy?: string): T {
  if (!Object.hasOwn(object.metadata, 'managedFields')) return object;
  const { managedFields = [], ...metadata } = object.metadata as Managed;
  const own = managedFields.filter(
    ({ manager, operation, subresource = '' }) =>
      manager === appliedBy && operation === 'Apply' && subresource === '',
  );
  return { ...object, metadata: own.length === 0 ? metadata : { ...metadata, managedFields: own } };
}

/**
 * What was applied last and nobody else has changed since, of an object that was read with `appliedBy`. A value there that is
 * not the one that was applied was changed on its way into the cluster, by admission.
 */
export function appliedFields({ metadata }: KubeObject): FieldTree | undefined {
  return (metadata as Managed).managedFields?.[0]?.fieldsV1;
}
