/** The methods of the API client that a controller uses, backed by a simulated API server. */
import type { ObjectMeta, ObjectRef, ResourceType, Selector } from '@holdfast/kube';
import type { Manifest } from '../../src/platform/objects/manifest.ts';
import type { Precondition, SimulatedApi } from './simulated-api.ts';

/** Carries a request to the API server and its response back, or loses either. */
export type Carrier = <T>(request: () => T, signal?: AbortSignal) => Promise<T>;

interface Options {
  readonly signal?: AbortSignal;
}

export function verbsOf(api: SimulatedApi, read: Carrier, write: Carrier): object {
  const sending =
    (verb: 'create' | 'apply' | 'replace' | 'replaceStatus') => (object: Manifest, options?: Options) =>
      write(() => api[verb](object), options?.signal);
  const verbs: Record<string, unknown> = {
    get: ({ kind }: ResourceType, ref: ObjectRef, signal?: AbortSignal) =>
      read(() => api.get(kind, ref), signal),
    list: ({ kind }: ResourceType, selector: Selector, signal?: AbortSignal) =>
      read(
        () => ({
          items: api.all(kind).filter((object) => isSelected(object, selector)),
          resourceVersion: String(api.history.length),
        }),
        signal,
      ),
    create: sending('create'),
    apply: sending('apply'),
    replace: sending('replace'),
    replaceStatus: sending('replaceStatus'),
    mergePatch: ({ kind }: ResourceType, ref: ObjectRef, { metadata }: { metadata: Partial<ObjectMeta> }) =>
      write(() => api.patchMetadata(kind, ref, metadata)),
    remove: ({ kind }: ResourceType, ref: ObjectRef, precondition: Precondition) =>
      write(() => api.remove(kind, ref, precondition)),
  };
  return verbs;
}

/** A controller selects by a name, or by a label whatever its value. */
export function isSelected({ metadata }: Manifest, { fieldSelector, labelSelector }: Selector): boolean {
  return (
    (fieldSelector === undefined || fieldSelector === `metadata.name=${metadata.name}`) &&
    (labelSelector === undefined || metadata.labels?.[labelSelector] !== undefined)
  );
}
