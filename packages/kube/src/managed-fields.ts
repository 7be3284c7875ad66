/**
 * Handles `managedFields`, in which server-side apply records who set each field
 * (https://kubernetes.io/docs/reference/using-api/server-side-apply/#field-management). It is often larger than the
 * object itself.
 */
import type { KubeObject, ObjectMeta } from './kube-object.ts';

/**
 * A set of fields, with map entries by name (`f:spec`) and list items by key (`k:{"name":"http"}`). An empty node
 * covers everything below it.
 */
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

/** @param appliedBy the manager whose applied fields are kept; without it none are */
export function withoutManagedFields<T extends KubeObject>(object: T, appliedBy?: string): T {
  if (!Object.hasOwn(object.metadata, 'managedFields')) return object;
  const { managedFields = [], ...metadata } = object.metadata as Managed;
  const own = managedFields.filter(
    ({ manager, operation, subresource = '' }) =>
      manager === appliedBy && operation === 'Apply' && subresource === '',
  );
  return {
    ...object,
    metadata: own.length === 0 ? metadata : { ...metadata, managedFields: own.map(shared) },
  };
}

/** The trees of recent objects' `spec`, by their JSON. They are as large as the specs, and mostly equal among Apps. */
const trees = new Map<string, FieldTree>();
const MOST_TREES = 256;

function shared(entry: Entry): Entry {
  const own = entry.fieldsV1?.['f:spec'];
  if (own === undefined) return entry;
  const text = JSON.stringify(own);
  if (trees.size >= MOST_TREES) trees.clear();
  const tree = trees.getOrInsert(text, own);
  return { ...entry, fieldsV1: { ...entry.fieldsV1, 'f:spec': tree } };
}

/**
 * Returns the fields that were last applied and that no other manager has changed since, for an object that was read
 * with `appliedBy`. If such a field differs from the applied value, an admission controller changed it.
 */
export function appliedFields({ metadata }: KubeObject): FieldTree | undefined {
  return (metadata as Managed).managedFields?.[0]?.fieldsV1;
}
