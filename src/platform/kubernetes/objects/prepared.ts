/**
 * A resolved application on Kubernetes, and the choice between the objects of the desired and the active spec. Pure.
 */
import type { Prepared } from '../../platform.ts';
import { digest, type WantedObject } from './manifest.ts';
import { ANNOTATIONS } from './names.ts';
import { MIGRATOR_KEY, REPLICAS_KEY } from './service-environment.ts';

export interface ClusterPrepared extends Prepared {
  readonly objects: readonly WantedObject[];
}

export function wantedObjects(wanted: ClusterPrepared, inForce: ClusterPrepared): WantedObject[] {
  return chosen(wanted, inForce).map(stamped);
}

/** Returns one desired object, without the cost of hashing all of them. */
export function wantedObject(
  wanted: ClusterPrepared,
  inForce: ClusterPrepared,
  named: Named,
): WantedObject | undefined {
  const found = chosenObject(wanted, inForce, named);
  return found && stamped(found);
}

interface Named {
  readonly kind: string;
  readonly name: string;
}

/** Like `desiredObject`, but without the hash annotation. */
export function chosenObject(
  wanted: ClusterPrepared,
  inForce: ClusterPrepared,
  { kind, name }: Named,
): WantedObject | undefined {
  const only = (prepared: ClusterPrepared): ClusterPrepared => ({
    ...prepared,
    objects: prepared.objects.filter(
      ({ manifest }) => manifest.kind === kind && manifest.metadata.name === name,
    ),
  });
  return chosen(only(wanted), only(inForce))[0];
}

/** The database, ledger and Secrets follow the desired spec. Services and routes follow the active spec. */
export function chosen(wanted: ClusterPrepared, inForce: ClusterPrepared): WantedObject[] {
  const isFoundation = ({ phase }: WantedObject): boolean => phase === 'database';
  return [
    ...withStillUsed(wanted.objects.filter(isFoundation), inForce.objects.filter(isFoundation)),
    ...inForce.objects.filter((object) => !isFoundation(object)),
  ];
}

/** The active spec keeps the objects that it needs, even a whole database, until another spec becomes active. */
function withStillUsed(wanted: readonly WantedObject[], inForce: readonly WantedObject[]): WantedObject[] {
  const keyOf = ({ manifest: { kind, metadata } }: WantedObject): string => `${kind} ${metadata.name}`;
  const used = new Map(inForce.map((object) => [keyOf(object), object]));
  const names = new Set(wanted.map(keyOf));
  return [
    ...wanted.map((object) => withKeysOf(object, used.get(keyOf(object)))),
    ...inForce.filter((object) => !names.has(keyOf(object))),
  ];
}

/**
 * A Secret gets the keys of both specs. The active spec's values win, except for the migrator's, which works for the
 * desired spec.
 */
function withKeysOf(wanted: WantedObject, used: WantedObject | undefined): WantedObject {
  if (used === undefined || used === wanted || wanted.manifest.kind !== 'Secret') return wanted;
  const next = dataOf(wanted);
  const own = Object.fromEntries(
    [MIGRATOR_KEY, REPLICAS_KEY].flatMap((key) => (key in next ? [[key, next[key]]] : [])),
  );
  return { ...wanted, manifest: { ...wanted.manifest, data: { ...next, ...dataOf(used), ...own } } };
}

function dataOf({ manifest }: WantedObject): Readonly<Record<string, unknown>> {
  return (manifest['data'] ?? {}) as Readonly<Record<string, unknown>>;
}

/**
 * Adds the hash annotation. Only this reveals a removed field, because the comparison with the live object ignores
 * extra fields.
 */
export function stamped(object: WantedObject): WantedObject {
  const { manifest } = object;
  // A digest of a Secret's values would show everyone who can read annotations that a value has changed.
  const mark = digest(manifest.kind === 'Secret' ? Object.keys(dataOf(object)).toSorted() : manifest);
  const annotations = { ...manifest.metadata.annotations, [ANNOTATIONS.applied]: mark };
  return { ...object, manifest: { ...manifest, metadata: { ...manifest.metadata, annotations } } };
}
