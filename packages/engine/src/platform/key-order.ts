/** Puts the keys of a value in a canonical order, so that its hash does not depend on how it was built. Pure. */

/**
 * The keys that come first in each object, separated by spaces, by the object's dotted path. The root's path is empty, lists add
 * nothing to a path, and `KEY.*` matches every object below a key of the root.
 *
 * Only a hash that running pods or finished Jobs carry needs one. It records the order in which earlier releases hashed the keys, so
 * it must never change. A new key is not added to it.
 */
export type KeyOrder = Readonly<Record<string, string>>;

/** In a `KeyOrder`, marks a map whose order is already canonical. */
export const AS_GIVEN = '=';

/** Returns a copy whose keys are sorted at every depth: first as `order` says, and then by name. */
export function withSortedKeys<T>(value: T, order: KeyOrder = {}, path = ''): T {
  if (typeof value !== 'object' || value === null || order[path] === AS_GIVEN) return value;
  if (Array.isArray(value)) return value.map((item: unknown) => withSortedKeys(item, order, path)) as T;
  const first = (order[path] ?? order[path.replace(/\..*/, '.*')])?.split(/\s+/) ?? [];
  const keys = new Set([...first.filter((key) => key in value), ...Object.keys(value).toSorted()]);
  const sorted = (key: string): unknown =>
    withSortedKeys(value[key as keyof T], order, path === '' ? key : `${path}.${key}`);
  return Object.fromEntries([...keys].map((key) => [key, sorted(key)])) as T;
}

/** The order of a container's variables. */
export const VARIABLES_ORDER: KeyOrder = {
  'valueFrom.secretKeyRef': 'name key',
  'valueFrom.configMapKeyRef': 'name key',
};

/** The order of the user's placement. `toPlacement` puts the App's labels and annotations before the component's. */
export const PLACEMENT_ORDER: KeyOrder = {
  '': 'nodeSelector tolerations affinity priorityClassName podLabels podAnnotations serviceAccount',
  tolerations: 'key operator value effect tolerationSeconds',
  podLabels: AS_GIVEN,
  podAnnotations: AS_GIVEN,
};
