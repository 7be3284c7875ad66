/** The user's own Secrets and ConfigMaps that a service refers to. Pure. */
import { shortDigest } from '@holdfast/base';
import { withSortedKeys } from '@holdfast/engine/platform';
import type { KubeObject } from '@holdfast/kube';
import type { Service, ValueSource } from '@holdfast/spec';

export interface UserObjectRef {
  readonly kind: 'Secret' | 'ConfigMap';
  readonly name: string;
  /** Absent if the service uses all keys. */
  readonly key?: string;
}

export interface UserObject extends KubeObject {
  readonly data?: Readonly<Record<string, string>>;
  readonly binaryData?: Readonly<Record<string, string>>;
}

export type FindUserObject = (kind: UserObjectRef['kind'], name: string) => UserObject | undefined;

/** Returns the references of `files` and `envFrom`, and the ConfigMaps of `env`, whose Secrets `secretsOf` lists. */
export function userObjectsOf({ env, files = {}, envFrom = [] }: Service): UserObjectRef[] {
  const keyed = [...Object.values(env).filter(({ kind }) => kind === 'configMap'), ...Object.values(files)];
  const whole = envFrom.flatMap(({ kind, name }): UserObjectRef[] =>
    kind === 'file' ? [] : [{ kind: kind === 'secret' ? 'Secret' : 'ConfigMap', name }],
  );
  return [...keyed.flatMap(refOf), ...whole];
}

function refOf(source: ValueSource): UserObjectRef[] {
  if (source.kind === 'secret') return [{ kind: 'Secret', name: source.secret, key: source.key }];
  return source.kind === 'configMap' ? [{ kind: 'ConfigMap', name: source.configMap, key: source.key }] : [];
}

function contentOf({ kind, name, key }: UserObjectRef, find: FindUserObject): unknown {
  const object = find(kind, name);
  const all = { ...withSortedKeys(object?.data), ...withSortedKeys(object?.binaryData) };
  return object && (key === undefined ? all : all[key]);
}

/** Returns a digest of each content, so that a change replaces the instances. */
export function userObjectDigests(service: Service, find: FindUserObject): string[] {
  return userObjectsOf(service)
    .map((ref) =>
      shortDigest(JSON.stringify([withSortedKeys(ref, { '': 'kind name' }), contentOf(ref, find)])),
    )
    .toSorted();
}

/** Names the first reference that leads nowhere. A pod that lacks a file waits without saying why. */
export function missingUserObject(service: Service, find: FindUserObject): string | undefined {
  const missing = userObjectsOf(service).find((ref) => contentOf(ref, find) === undefined);
  if (missing === undefined) return undefined;
  const { kind, name, key } = missing;
  return `the ${kind} "${name}" ${find(kind, name) === undefined ? 'does not exist' : `has no key ${key}`}`;
}
