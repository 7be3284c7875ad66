/** Everything that `deploy` sends: the App's spec and the files that it names. */
import { RESOURCE_TYPES } from '@holdfast/kube';
import type { AppSpec } from '@holdfast/spec';
import type { Manifest } from '../../platform/objects/manifest.ts';
import type { AppRef } from '../app-access.ts';
import { withoutBuilds } from './built-images.ts';
import type { ClusterFile } from './cluster-file.ts';
import { migrationFilesMap, migrationsFolders, readMigrationFiles } from './migration-files.ts';
import { packServiceFiles } from './service-files.ts';
import { withMigrationKeys } from './written-migrations.ts';

export interface Bundle {
  readonly ref: AppRef;
  readonly spec: AppSpec;
  /** The ConfigMaps with the migration files, and the Secrets with the services' files. */
  readonly files: readonly Manifest[];
}

/** @throws UserError for files that are invalid or cannot be sent */
export async function bundleOf(file: ClusterFile, namespace: string): Promise<Bundle> {
  const { app, spec: written, folder } = file;
  const ref = { namespace, name: app.name };
  const { services, secrets } = await packServiceFiles(ref, withoutBuilds(written.services), folder);
  let spec: AppSpec = { ...written, services };
  // Databases with the same files share a ConfigMap.
  const maps = new Map<string, Manifest>();
  for (const { additional, folder: path } of migrationsFolders(file)) {
    const map = migrationFilesMap(ref, await readMigrationFiles(path));
    maps.set(map.metadata.name, map);
    spec = withMigrationKeys(spec, additional, { configMap: map.metadata.name });
  }
  return { ref, spec, files: [...maps.values(), ...secrets] };
}

/** Returns the App resource as it is sent. */
export function appManifest({ ref, spec }: Bundle): Manifest {
  const { apiVersion, kind } = RESOURCE_TYPES.App;
  return { apiVersion, kind, metadata: ref, spec };
}
