/** Uploads the ConfigMap with the migration files, ties it to its App, and removes those that are no longer used. */
import type { KubeClient } from '../../../kube/kube-client.ts';
import { alreadyExists } from '../../../kube/kube-error.ts';
import { RESOURCE_TYPES } from '../../../kube/kube-object.ts';
import { ownerOf, type Manifest } from '../../../platform/kubernetes/objects/manifest.ts';
import { ANNOTATIONS, APP_LABEL, namesOf } from '../../../platform/kubernetes/objects/names.ts';
import type { AppObject, ConfigMap } from '../../../platform/kubernetes/observe/kinds.ts';
import { stateEntryText } from '../../../platform/kubernetes/state/state-encoding.ts';
import { FILES_PART, unreferenced } from './migration-files.ts';

/** The name contains a hash of the content, so an existing ConfigMap is already correct. */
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
    RESOURCE_TYPES.ConfigMap,
    { name, namespace },
    {
      metadata: { ownerReferences },
    },
  );
}

/** Removes the ConfigMaps that neither the App, a version that can be rolled back to, nor a running pod refers to. */
export async function removeOldFiles(client: KubeClient, app: AppObject): Promise<void> {
  const { name, namespace = '' } = app.metadata;
  const labelSelector = `${APP_LABEL}=${name},app.kubernetes.io/name=${FILES_PART}`;
  const maps = await client.list<ConfigMap>(RESOURCE_TYPES.ConfigMap, { namespace, labelSelector });
  if (maps.items.length < 2) return;
  const memory = await client.get<ConfigMap>(RESOURCE_TYPES.ConfigMap, {
    namespace,
    name: namesOf(name).memory,
  });
  const own = { namespace, labelSelector: `${APP_LABEL}=${name}` };
  const deployments = await client.list(RESOURCE_TYPES.Deployment, own);
  const texts = [
    JSON.stringify(app.spec),
    ...Object.values(memory?.data ?? {}).map(stateEntryText),
    ...deployments.items.map(({ metadata }) => metadata.annotations?.[ANNOTATIONS.pod] ?? ''),
  ];
  const names = maps.items.map(({ metadata }) => metadata.name);
  for (const old of unreferenced(names, texts))
    await client.remove(RESOURCE_TYPES.ConfigMap, { namespace, name: old });
}
