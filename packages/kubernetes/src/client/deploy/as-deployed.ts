/** Completes a file with what an earlier deploy has built, for commands that build nothing. */
import { RESOURCE_TYPES } from '@holdfast/kube';
import type { AppSpec } from '@holdfast/spec';
import type { AppObject } from '../../platform/observe/kinds.ts';
import { requireAppType } from '../app-access.ts';
import type { Cluster } from '../connection.ts';
import { withDeployedImages, withMigrationsImages } from './built-images.ts';
import type { ClusterFile } from './cluster-file.ts';
import { migrationsForImages, type ImageMigrations } from './migration-files.ts';
import { migrationsIn } from './written-migrations.ts';

/** Returns undefined if the file's App does not exist. */
export async function deployedSpec(
  { client, namespace }: Cluster,
  { app }: ClusterFile,
): Promise<AppSpec | undefined> {
  const live = await client
    .get<AppObject>(RESOURCE_TYPES.App, { namespace, name: app.name })
    .catch(requireAppType);
  return live?.spec;
}

export async function asDeployed(file: ClusterFile, deployed: AppSpec | undefined): Promise<ClusterFile> {
  const completed = withDeployedImages(file, deployed);
  const imageOf = ({ additional }: ImageMigrations): string | undefined =>
    migrationsIn(deployed, additional)?.image;
  return withMigrationsImages(completed, await migrationsForImages(file), imageOf);
}
