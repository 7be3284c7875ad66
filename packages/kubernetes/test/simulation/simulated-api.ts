/**
 * An in-memory API server with resource versions, UIDs, generations, preconditions, server-side apply and garbage
 * collection. Objects are immutable, so readers may keep them. Every change goes into a history, which caches follow at
 * their own pace.
 */
import { isDeepStrictEqual } from 'node:util';
import { KubeApiError, type ObjectMeta, type ObjectRef } from '@holdfast/kube';
import type { Manifest } from '../../src/platform/objects/manifest.ts';
import { applied } from './server-side-apply.ts';
import { EPOCH } from '@holdfast/testing/virtual-time';

export interface Change {
  readonly kind: string;
  readonly name: string;
  /** Undefined for a deletion. */
  readonly object: Manifest | undefined;
}

export interface Precondition {
  readonly uid?: string | undefined;
  readonly resourceVersion?: string | undefined;
}

export class SimulatedApi {
  readonly #objects = new Map<string, Manifest>();
  /** The last applied configuration of each object that was created by an apply. */
  readonly #applied = new Map<string, unknown>();
  readonly #checksVersions: boolean;
  /** For each kind: its cached list of objects, and the history's length after its last change. */
  readonly #lists = new Map<string, readonly Manifest[]>();
  readonly #changedAt = new Map<string, number>();
  /** An object's resource version is this list's length after its last change. */
  readonly history: Change[] = [];
  onChange: ((change: Change) => void) | undefined;
  #secrets = 0;
  /** The time in ms since the epoch, which the simulation advances. */
  now = EPOCH;

  /** @param checksVersions false shows what goes wrong without preconditions on versions */
  constructor(checksVersions = true) {
    this.#checksVersions = checksVersions;
  }

  /** A deterministic stand-in for randomness: a new value each time, and the same sequence in each run. */
  secret(bytes: number): string {
    this.#secrets += 1;
    return String(this.#secrets).padStart(bytes, 's');
  }

  get(kind: string, { name }: ObjectRef): Manifest | undefined {
    return this.#objects.get(`${kind} ${name}`);
  }

  all(kind?: string): readonly Manifest[] {
    if (kind === undefined) return [...this.#objects.values()];
    const list = this.#lists.get(kind) ?? this.all().filter((object) => object.kind === kind);
    this.#lists.set(kind, list);
    return list;
  }

  /** Returns the length of the history up to a kind's last change. */
  changedAt(kind: string): number {
    return this.#changedAt.get(kind) ?? 0;
  }

  create(object: Manifest): Manifest {
    if (this.get(object.kind, object.metadata) !== undefined) throw refusal(object, 409, 'AlreadyExists');
    return this.#add(object);
  }

  apply(object: Manifest): Manifest {
    const key = keyOf(object);
    const live = this.#objects.get(key);
    const { resourceVersion: _, uid, ...metadata } = object.metadata;
    const next: Manifest = { ...object, metadata };
    if (live === undefined && uid !== undefined) throw refusal(object, 409, 'Conflict');
    if (live !== undefined) this.#check(live, object.metadata);
    const before = this.#applied.get(key);
    // The API server attributes the fields of a plain create to another manager.
    if (live === undefined || before !== undefined) this.#applied.set(key, next);
    return live === undefined ? this.#add(next) : this.#put(live, applied(live, next, before) as Manifest);
  }

  replace(object: Manifest): Manifest {
    const live = this.#found(object.kind, object.metadata);
    this.#check(live, object.metadata);
    return this.#put(live, {
      ...object,
      ...(live['status'] === undefined ? {} : { status: live['status'] }),
    });
  }

  replaceStatus(object: Manifest): Manifest {
    const live = this.#found(object.kind, object.metadata);
    this.#check(live, object.metadata);
    return this.#put(live, { ...live, status: object['status'] });
  }

  /** JSON merge patch of metadata: the only one that Holdfast sends. */
  patchMetadata(
    kind: string,
    ref: ObjectRef,
    { annotations = {}, ...precondition }: Partial<ObjectMeta>,
  ): Manifest {
    const live = this.#found(kind, ref);
    this.#check(live, precondition);
    const all = Object.entries({ ...live.metadata.annotations, ...annotations } as Record<
      string,
      string | null
    >);
    const kept = Object.fromEntries(all.filter(([, value]) => value !== null)) as Record<string, string>;
    return this.#put(live, { ...live, metadata: { ...live.metadata, annotations: kept } });
  }

  remove(kind: string, ref: ObjectRef, precondition: Precondition = {}): void {
    const live = this.get(kind, ref);
    if (live === undefined) return;
    this.#check(live, precondition);
    this.#delete(live);
  }

  /** A change by Kubernetes itself, or by hand. `release` names a key of `spec` that is no longer the applier's. */
  change(object: Manifest, change: Readonly<Record<string, unknown>>, release?: string): Manifest {
    const before = this.#applied.get(keyOf(object)) as { spec?: Record<string, unknown> } | undefined;
    if (release !== undefined && before !== undefined) {
      const { [release]: _, ...spec } = before.spec ?? {};
      this.#applied.set(keyOf(object), { ...before, spec });
    }
    const live = this.#found(object.kind, object.metadata);
    const isKnown = Object.entries(change).every(([key, value]) => isDeepStrictEqual(live[key], value));
    return isKnown ? live : this.#put(live, { ...live, ...change });
  }

  #found(kind: string, ref: ObjectRef): Manifest {
    const live = this.get(kind, ref);
    if (live === undefined) throw refusal({ kind, metadata: ref }, 404, 'NotFound');
    return live;
  }

  #check(live: Manifest, { uid, resourceVersion }: Precondition): void {
    const { metadata } = live;
    if (uid !== undefined && uid !== metadata.uid) throw refusal(live, 409, 'Conflict');
    if (!this.#checksVersions || resourceVersion === undefined) return;
    if (resourceVersion !== metadata.resourceVersion) throw refusal(live, 409, 'Conflict');
  }

  #add(object: Manifest): Manifest {
    const metadata = {
      ...object.metadata,
      uid: `uid-${String(this.history.length + 1)}`,
      generation: 1,
      creationTimestamp: new Date(this.now).toISOString(),
    };
    return this.#keep(withDefaults({ ...object, metadata }));
  }

  #put(live: Manifest, next: Manifest): Manifest {
    const { uid, creationTimestamp, generation = 1, resourceVersion } = live.metadata;
    const object = withDefaults(next);
    const isNewSpec = !isDeepStrictEqual(object['spec'], live['spec']);
    const metadata = {
      ...object.metadata,
      ...(uid === undefined ? {} : { uid }),
      ...(creationTimestamp === undefined ? {} : { creationTimestamp }),
      ...(resourceVersion === undefined ? {} : { resourceVersion }),
      generation: isNewSpec ? generation + 1 : generation,
    };
    const changed = { ...object, metadata };
    return isDeepStrictEqual(changed, live) ? live : this.#keep(changed);
  }

  #keep(object: Manifest): Manifest {
    const resourceVersion = String(this.history.length + 1);
    const kept = { ...object, metadata: { ...object.metadata, resourceVersion } };
    this.#objects.set(keyOf(object), kept);
    this.#note({ kind: object.kind, name: object.metadata.name, object: kept });
    return kept;
  }

  #note(change: Change): void {
    this.#changedAt.set(change.kind, this.history.push(change));
    this.#lists.delete(change.kind);
    this.onChange?.(change);
  }

  #delete(object: Manifest): void {
    this.#objects.delete(keyOf(object));
    this.#applied.delete(keyOf(object));
    this.#note({ kind: object.kind, name: object.metadata.name, object: undefined });
    const { uid } = object.metadata;
    for (const other of this.all())
      if (other.metadata.ownerReferences?.some((owner) => owner.uid === uid) === true) this.#delete(other);
  }
}

/** The one default that a forgotten key would fall back to with consequences. */
function withDefaults(object: Manifest): Manifest {
  if (object.kind !== 'Deployment' || 'replicas' in (object['spec'] as object)) return object;
  return { ...object, spec: { replicas: 1, ...(object['spec'] as object) } };
}

function keyOf({ kind, metadata }: Pick<Manifest, 'kind' | 'metadata'>): string {
  return `${kind} ${metadata.name}`;
}

function refusal(
  { kind, metadata }: { kind: string; metadata: ObjectRef },
  code: number,
  reason: string,
): KubeApiError {
  return new KubeApiError(`write ${kind} ${metadata.name}`, code, { reason });
}
