/** Applies a service's `podPatch`, with the rules of a Kubernetes strategic merge patch but without its directives. Pure. */
import type { PodTemplateSpec } from 'kubernetes-types/core/v1.js';
import { isMap, valueAt } from '@holdfast/base';

/** The lists that are merged item by item, with the field that identifies an item. Any other list is replaced. */
const MERGE_KEYS: ReadonlyMap<string, string> = new Map([
  ...['containers', 'initContainers', 'env', 'volumes', 'imagePullSecrets', 'sysctls'].map(
    (list) => [list, 'name'] as const,
  ),
  ['volumeMounts', 'mountPath'],
  ['ports', 'containerPort'],
  ['hostAliases', 'ip'],
  ['topologySpreadConstraints', 'topologyKey'],
]);

/** A patch without `metadata` or `spec` is one of the spec. Holdfast's labels and annotations stay, because it finds its pods by them. */
export function patchedPod(
  pod: PodTemplateSpec,
  patch: Readonly<Record<string, unknown>> | undefined,
): PodTemplateSpec {
  if (patch === undefined) return pod;
  const whole = 'spec' in patch || 'metadata' in patch ? patch : { spec: patch };
  return merged(merged(pod, whole, ''), { metadata: pod.metadata }, '') as PodTemplateSpec;
}

function merged(base: unknown, patch: unknown, field: string): unknown {
  const key = MERGE_KEYS.get(field);
  if (Array.isArray(patch) && Array.isArray(base) && key !== undefined) return mergedList(base, patch, key);
  if (!isMap(patch)) return patch;
  const changes = Object.entries(patch).map(
    ([name, value]) => [name, merged(valueAt(base, name), value, name)] as const,
  );
  const all = { ...(isMap(base) ? base : {}), ...Object.fromEntries(changes) };
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value !== null));
}

function mergedList(base: readonly unknown[], patch: readonly unknown[], key: string): unknown[] {
  const isLike =
    (item: unknown) =>
    (other: unknown): boolean =>
      valueAt(other, key) === valueAt(item, key);
  return [
    ...base.map((item) => merged(item, patch.find(isLike(item)) ?? {}, '')),
    ...patch.filter((item) => !base.some(isLike(item))),
  ];
}
