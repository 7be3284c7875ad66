/**
 * A resolved application on Kubernetes, and the choice between the objects of the desired and the active spec. Pure.
 */
import { shortDigest } from '@holdfast/base';
import type { ResolvedApp } from '@holdfast/engine/platform';
import type { KubeObject } from '@holdfast/kube';
import { digest, type DesiredObject } from './manifest.ts';
import { ANNOTATIONS } from './names.ts';
import { isMigratorKey } from './url-keys.ts';

export interface ClusterResolvedApp extends ResolvedApp {
  readonly objects: readonly DesiredObject[];
}

/** Returns one desired object, without the cost of hashing all of them. */
export function desiredObject(
  desired: ClusterResolvedApp,
  active: ClusterResolvedApp,
  named: Named,
): DesiredObject | undefined {
  const found = effectiveObject(desired, active, named);
  return found && withHashAnnotation(found);
}

interface Named {
  readonly kind: string;
  readonly name: string;
}

/** Like `desiredObject`, but without the hash annotation. */
export function effectiveObject(
  desired: ClusterResolvedApp,
  active: ClusterResolvedApp,
  { kind, name }: Named,
): DesiredObject | undefined {
  const only = (prepared: ClusterResolvedApp): ClusterResolvedApp => ({
    ...prepared,
    objects: prepared.objects.filter(
      ({ manifest }) => manifest.kind === kind && manifest.metadata.name === name,
    ),
  });
  return effectiveObjects(only(desired), only(active))[0];
}

/** The database, ledger and Secrets follow the desired spec. Services and routes follow the active spec. */
export function effectiveObjects(desired: ClusterResolvedApp, active: ClusterResolvedApp): DesiredObject[] {
  const isFoundation = ({ phase }: DesiredObject): boolean => phase === 'database';
  return [
    ...withStillUsed(desired.objects.filter(isFoundation), active.objects.filter(isFoundation)),
    ...active.objects.filter((object) => !isFoundation(object)),
  ];
}

/** The active spec keeps the objects that it needs, even a whole database, until another spec becomes active. */
function withStillUsed(desired: readonly DesiredObject[], active: readonly DesiredObject[]): DesiredObject[] {
  const keyOf = ({ manifest: { kind, metadata } }: DesiredObject): string => `${kind} ${metadata.name}`;
  const used = new Map(active.map((object) => [keyOf(object), object]));
  const names = new Set(desired.map(keyOf));
  return [
    ...desired.map((object) => withKeysOf(object, used.get(keyOf(object)))),
    ...active.filter((object) => !names.has(keyOf(object))),
  ];
}

/**
 * A Secret gets the keys of both specs. The active spec's values win, except for the migrator's, which works for the
 * desired spec.
 */
function withKeysOf(desired: DesiredObject, used: DesiredObject | undefined): DesiredObject {
  if (used === undefined || used === desired || desired.manifest.kind !== 'Secret') return desired;
  const next = dataOf(desired);
  const own = Object.fromEntries(Object.entries(next).filter(([key]) => isMigratorKey(key)));
  return { ...desired, manifest: { ...desired.manifest, data: { ...next, ...dataOf(used), ...own } } };
}

function dataOf({ manifest }: DesiredObject): Readonly<Record<string, unknown>> {
  return (manifest['data'] ?? {}) as Readonly<Record<string, unknown>>;
}

/**
 * Adds the hash annotation. Only this reveals a removed field, because the comparison with the live object ignores
 * extra fields.
 *
 * @param live keeps its annotation if an earlier release, whose hash covered the order of keys, wrote it for the same manifest.
 * Applying the object again would let admission change its pods.
 */
export function withHashAnnotation(object: DesiredObject, live?: KubeObject): DesiredObject {
  const { manifest } = object;
  // A digest of a Secret's values would show everyone who can read annotations that a value has changed.
  const hashed = manifest.kind === 'Secret' ? Object.keys(dataOf(object)).toSorted() : manifest;
  const applied = live && appliedHash(live);
  const hash = applied === shortDigest(JSON.stringify(hashed)) ? applied : digest(hashed);
  const annotations = { ...manifest.metadata.annotations, [ANNOTATIONS.applied]: hash };
  return { ...object, manifest: { ...manifest, metadata: { ...manifest.metadata, annotations } } };
}

export function appliedHash({ metadata }: KubeObject): string | undefined {
  return metadata.annotations?.[ANNOTATIONS.applied];
}
