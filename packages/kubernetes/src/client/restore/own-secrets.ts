/** Writes an archive's values into the Secrets that the controller has generated. */
import type { ApplicationState } from '@holdfast/backup';
import { isNotFound, RESOURCE_TYPES } from '@holdfast/kube';
import { clusterCheckpoints } from '../../platform/ledger-checkpoints.ts';
import { FORMER_KEYS, SECRETS_LOST_KEY } from '../../platform/objects/backup-objects.ts';
import { manifest } from '../../platform/objects/manifest.ts';
import { labelsOf, namesOf } from '../../platform/objects/names.ts';
import type { Secret } from '../../platform/observe/kinds.ts';
import { listPods } from '../app-pods.ts';
import type { ClusterApp } from '../connection.ts';

/** A new key restarts the backup pod. */
export async function writeKey(
  { client, ref }: ClusterApp,
  { key, formerKeys = [] }: ApplicationState,
): Promise<void> {
  const stringData = { key, [FORMER_KEYS]: formerKeys.join('\n') };
  await client.mergePatch(RESOURCE_TYPES.Secret, { ...ref, name: namesOf(ref.name).backup }, { stringData });
}

/**
 * Only the keys that the Secret has are set.
 * @returns whether a value has changed
 */
export async function writeValues(
  { client, ref }: ClusterApp,
  name: string,
  values: Readonly<Record<string, string>>,
): Promise<boolean> {
  const present = (await client.get<Secret>(RESOURCE_TYPES.Secret, { ...ref, name }))?.data ?? {};
  const changed = Object.entries(values)
    .map(([key, value]) => [key, Buffer.from(value).toString('base64')] as const)
    .filter(([key, value]) => (present[key] ?? value) !== value);
  if (changed.length > 0)
    await client.mergePatch(RESOURCE_TYPES.Secret, { ...ref, name }, { data: Object.fromEntries(changed) });
  return changed.length > 0;
}

/** It also writes those that the file does not name, because a later release at this site may. */
export async function writeGenerated(
  { client, ref }: ClusterApp,
  stringData: Readonly<Record<string, string>>,
): Promise<void> {
  if (Object.keys(stringData).length === 0) return;
  const { namespace } = ref;
  const name = namesOf(ref.name).generated;
  await client
    .mergePatch(RESOURCE_TYPES.Secret, { namespace, name }, { stringData })
    .catch((error: unknown) => {
      if (!isNotFound(error)) throw error;
      const about = { namespace, labels: labelsOf(ref.name, 'secrets') };
      return client.create(manifest('v1 Secret', name, about, { type: 'Opaque', stringData }));
    });
}

export async function endLossWarning({ client, ref }: ClusterApp): Promise<void> {
  const data = { [SECRETS_LOST_KEY]: null };
  await client.mergePatch(RESOURCE_TYPES.ConfigMap, { ...ref, name: namesOf(ref.name).backup }, { data });
}

/** Its processes read their key once. Without checkpoints, each log gets a new origin. */
export async function restartLedger({ client, ref }: ClusterApp): Promise<void> {
  const { namespace, name } = ref;
  const store = clusterCheckpoints(client, { namespace, name: namesOf(name).ledger });
  for (const { metadata } of await listPods(client, ref, 'ledger'))
    await client.remove(RESOURCE_TYPES.Pod, metadata, { gracePeriodSeconds: 1 });
  await store.replace([...(await store.load())].map(([log, before]) => ({ log, before, after: undefined })));
}
