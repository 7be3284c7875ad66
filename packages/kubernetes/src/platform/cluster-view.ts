/**
 * A snapshot of the cluster's objects. A reconciliation decides and writes from the same snapshot. If it took a write's
 * precondition from a later one, the write would succeed although the state that it was decided on had changed.
 */
import { keyOf, type KubeObject, type ObjectRef, type RESOURCE_TYPES } from '@holdfast/kube';
import { APP_LABEL } from './objects/names.ts';

/** The kinds of object that an application consists of. Those that the controller may delete come first. */
export const OWNED_KINDS = [
  'Deployment',
  'StatefulSet',
  'CronJob',
  'Job',
  'Service',
  'ConfigMap',
  'Secret',
  'ServiceAccount',
  'Role',
  'RoleBinding',
  'PodDisruptionBudget',
  'HorizontalPodAutoscaler',
  'Ingress',
  'NetworkPolicy',
] as const;

/** The same with the kinds that not every cluster has. */
export const ALL_OWNED_KINDS = [...OWNED_KINDS, 'HTTPRoute'] as const;

export type ResourceKind = keyof typeof RESOURCE_TYPES;

/** The name and namespace of an App. */
export interface AppRef {
  readonly namespace: string;
  readonly name: string;
}

type ObjectsByKey = ReadonlyMap<string, KubeObject>;

export class ClusterView {
  readonly #objects: ReadonlyMap<ResourceKind, ObjectsByKey>;

  /** @param objects the objects of each watched kind, as a list or by key */
  constructor(objects: ReadonlyMap<ResourceKind, readonly KubeObject[] | ObjectsByKey>) {
    const byKey = (some: readonly KubeObject[] | ObjectsByKey): ObjectsByKey =>
      'get' in some ? some : new Map(some.map((object) => [keyOf(object.metadata), object]));
    this.#objects = new Map([...objects].map(([kind, list]) => [kind, byKey(list)]));
  }

  /** Returns a snapshot in which these objects replace those of the same name. */
  with(changed: readonly KubeObject[]): ClusterView {
    if (changed.length === 0) return this;
    const objects = new Map(this.#objects);
    for (const [kind, some] of Map.groupBy(changed, (object) => object.kind as ResourceKind))
      objects.set(
        kind,
        new Map([...(objects.get(kind) ?? []), ...some.map((one) => [keyOf(one.metadata), one] as const)]),
      );
    return new ClusterView(objects);
  }

  /** Returns an application's objects of one kind. */
  of<T extends KubeObject>(kind: ResourceKind, { namespace, name }: AppRef): T[] {
    return this.all<T>(kind).filter(
      ({ metadata }) => metadata.namespace === namespace && metadata.labels?.[APP_LABEL] === name,
    );
  }

  // oxlint-disable-next-line no-unnecessary-type-parameters -- the kind decides on the type
  get<T extends KubeObject>(kind: ResourceKind, ref: ObjectRef): T | undefined {
    return this.#of<T>(kind)?.get(keyOf(ref));
  }

  all<T extends KubeObject>(kind: ResourceKind): T[] {
    return [...(this.#of<T>(kind)?.values() ?? [])];
  }

  #of<T extends KubeObject>(kind: ResourceKind): ReadonlyMap<string, T> | undefined {
    // The cast is safe, because the objects are stored by kind.
    return this.#objects.get(kind) as ReadonlyMap<string, T> | undefined;
  }
}
