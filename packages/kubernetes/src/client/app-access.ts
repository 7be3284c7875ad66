/** Reads and changes App resources. Every change uses optimistic concurrency and is retried on a conflict. */
import { UserError } from '@holdfast/base';
import { isConflict, isNotFound, RESOURCE_TYPES, type KubeClient } from '@holdfast/kube';
import type { AppSpec } from '@holdfast/spec';
import type { AppObject } from '../platform/observe/kinds.ts';
import { mergePatchOf } from './merge-patch.ts';

export interface AppRef {
  readonly namespace: string;
  readonly name: string;
}

/** A change to an App. Fields that are absent stay as they are. */
export interface AppChange {
  readonly annotations?: Readonly<Record<string, string | null>>;
  /** The whole spec. */
  readonly spec?: AppSpec;
}

/** How often a change is tried. Conflicts are common, because the controller keeps writing the status. */
const MOST_TRIES = 10;

/** @throws UserError when the App or its CRD does not exist */
export async function readApp(client: KubeClient, ref: AppRef, signal?: AbortSignal): Promise<AppObject> {
  const found = await client.get<AppObject>(RESOURCE_TYPES.App, ref, signal).catch(requireAppType);
  if (found !== undefined) return found;
  const others = (await appNames(client, ref.namespace)).join(', ');
  throw new UserError(
    `there is no App "${ref.name}" in the namespace "${ref.namespace}"` +
      (others === '' ? '; create it: holdfast deploy' : `; there is ${others}`),
  );
}

/** Returns undefined also where Holdfast is not installed yet. */
export function findApp(client: KubeClient, ref: AppRef): Promise<AppObject | undefined> {
  return client.get<AppObject>(RESOURCE_TYPES.App, ref).catch((error: unknown) => {
    if (isNotFound(error)) return undefined;
    throw error;
  });
}

/**
 * Returns the sorted names of the Apps in a namespace.
 * @throws UserError when the CRD does not exist
 */
export async function appNames(client: KubeClient, namespace: string): Promise<string[]> {
  const { items } = await client.list<AppObject>(RESOURCE_TYPES.App, { namespace }).catch(requireAppType);
  return items.map(({ metadata }) => metadata.name).toSorted();
}

/**
 * Changes an App, with the version that was read as the precondition.
 * @param change may throw, or return undefined to change nothing
 * @returns the App after the change
 */
export async function changeApp(
  client: KubeClient,
  ref: AppRef,
  change: (object: AppObject) => AppChange | undefined,
): Promise<AppObject> {
  for (let tries = 1; ; tries++) {
    const object = await readApp(client, ref);
    const desired = change(object);
    if (desired === undefined) return object;
    try {
      return await client.mergePatch<AppObject>(RESOURCE_TYPES.App, ref, patchOf(object, desired));
    } catch (error) {
      if (!isConflict(error) || tries === MOST_TRIES) throw error;
    }
  }
}

function patchOf(object: AppObject, { annotations, spec }: AppChange): object {
  const { resourceVersion } = object.metadata;
  return {
    metadata: { resourceVersion, ...(annotations === undefined ? {} : { annotations }) },
    ...(spec === undefined ? {} : { spec: mergePatchOf(object.spec, spec) }),
  };
}

/** For `.catch`: turns a missing CRD into an error that tells the user what to do. */
export function requireAppType(error: unknown): never {
  if (isNotFound(error) && error.reason === 'NoSuchPath')
    throw new UserError(
      'Holdfast is not installed in this cluster: the App CRD is missing. See: holdfast doctor --context NAME',
      { cause: error },
    );
  throw error;
}
