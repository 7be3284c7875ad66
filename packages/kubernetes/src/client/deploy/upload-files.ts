/** Uploads the objects with an application's files, ties them to its App, and removes those that are no longer used. */
import { alreadyExists, RESOURCE_TYPES, typeOf, type KubeClient } from '@holdfast/kube';
import { ownerOf, type Manifest } from '../../platform/objects/manifest.ts';
import { ANNOTATIONS, namesOf } from '../../platform/objects/names.ts';
import type { AppObject, ConfigMap } from '../../platform/observe/kinds.ts';
import { stateEntryText } from '../../platform/state/state-encoding.ts';
import { appSelector } from '../app-pods.ts';
import { FILES_PART, unreferenced } from './migration-files.ts';
import { UPLOADS_PART } from './service-files.ts';

/** The name contains a hash of the content, so an existing object is already correct. */
export async function uploadFiles(client: KubeClient, files: Manifest): Promise<void> {
  try {
    await client.create(files);
  } catch (error) {
    if (!alreadyExists(error)) throw error;
  }
}

/**
 * Makes the App an owner, so that the files are deleted with it. It is not the controlling owner, or the controller
 * would prune them.
 */
export async function tieToApp(client: KubeClient, files: Manifest, app: AppObject): Promise<void> {
  const { name, namespace } = files.metadata;
  const ownerReferences = [{ ...ownerOf(app), controller: false, blockOwnerDeletion: false }];
  await client.mergePatch(
    typeOf(files),
    { name, namespace },
    {
      metadata: { ownerReferences },
    },
  );
}

/**
 * Removes the uploads that neither the App, a version that can be rolled back to, nor a running pod refers to.
 * @param uploaded what this deployment has sent. Secrets are listed only if it has one, so that no other user needs that permission.
 */
export async function removeOldFiles(
  client: KubeClient,
  app: AppObject,
  uploaded: readonly Manifest[],
): Promise<void> {
  const { name, namespace = '' } = app.metadata;
  const types = [
    RESOURCE_TYPES.ConfigMap,
    ...(uploaded.some(({ kind }) => kind === 'Secret') ? [RESOURCE_TYPES.Secret] : []),
  ];
  for (const type of types) {
    const { items } = await client.list(type, appSelector({ namespace, name }, FILES_PART, UPLOADS_PART));
    const names = items.map(({ metadata }) => metadata.name);
    if (names.length < 2) continue;
    for (const old of unreferenced(names, await referringTexts(client, app)))
      await client.remove(type, { namespace, name: old });
  }
}

async function referringTexts(client: KubeClient, app: AppObject): Promise<string[]> {
  const { name, namespace = '' } = app.metadata;
  const memory = await client.get<ConfigMap>(RESOURCE_TYPES.ConfigMap, {
    namespace,
    name: namesOf(name).memory,
  });
  const own = appSelector({ namespace, name });
  const workloads = await Promise.all(
    [RESOURCE_TYPES.Deployment, RESOURCE_TYPES.StatefulSet].map((type) => client.list(type, own)),
  );
  return [
    JSON.stringify(app.spec),
    ...Object.values(memory?.data ?? {}).map(stateEntryText),
    ...workloads
      .flatMap(({ items }) => items)
      .map(({ metadata }) => metadata.annotations?.[ANNOTATIONS.pod] ?? ''),
  ];
}
