/** Finds out whether a deployment creates the application's database. */
import { RESOURCE_TYPES } from '@holdfast/kube';
import { AWAITS_INITIAL_DATA } from '@holdfast/mariadb/tables';
import type { App } from '@holdfast/spec';
import { initialDataOf } from '@holdfast/spec/parse';
import { ANNOTATIONS } from '../../platform/objects/names.ts';
import { findApp } from '../app-access.ts';
import { appSelector } from '../app-pods.ts';
import type { ClusterApp } from '../connection.ts';

export async function hasDatabaseVolumes({
  client,
  ref,
}: Pick<ClusterApp, 'client' | 'ref'>): Promise<boolean> {
  return (
    (await client.list(RESOURCE_TYPES.PersistentVolumeClaim, appSelector(ref, 'database'))).items.length > 0
  );
}

/** Returns the hold that a new database with initial data needs. That of a restore stays in place. */
export async function initialDataHold(
  app: App,
  cluster: Pick<ClusterApp, 'client' | 'ref'>,
): Promise<string | undefined> {
  if (initialDataOf(app).length === 0 || (await hasDatabaseVolumes(cluster))) return undefined;
  const live = await findApp(cluster.client, cluster.ref);
  return live?.metadata.annotations?.[ANNOTATIONS.hold] ?? AWAITS_INITIAL_DATA;
}
