/** Everything that `deploy` sends: the App's spec and the files that it names. */
import { isMap } from '@holdfast/base';
import { RESOURCE_TYPES } from '@holdfast/kube';
import type { Manifest } from '../../platform/objects/manifest.ts';
import type { AppRef } from '../app-access.ts';
import { withoutBuilds } from './built-images.ts';
import type { ClusterFile } from './cluster-file.ts';
import { migrationFilesMap, migrationsFolder, readMigrationFiles } from './migration-files.ts';
import { packServiceFiles } from './service-files.ts';

export interface Bundle {
  readonly ref: AppRef;
  readonly spec: Readonly<Record<string, unknown>>;
  /** The ConfigMap with the migration files, and the Secrets with the services' files. */
  readonly files: readonly Manifest[];
}

/** @throws UserError for files that are invalid or cannot be sent */
export async function bundleOf(file: ClusterFile, namespace: string): Promise<Bundle> {
  const { app, spec: written, folder } = file;
  const ref = { namespace, name: app.name };
  const { services, secrets } = await packServiceFiles(ref, withoutBuilds(written['services']), folder);
  const spec: Bundle['spec'] = { ...written, services };
  const migrations = migrationsFolder(file);
  if (migrations === undefined) return { ref, spec, files: secrets };
  const map = migrationFilesMap(ref, await readMigrationFiles(migrations));
  const keys = isMap(spec['migrations']) ? spec['migrations'] : {};
  return {
    ref,
    spec: { ...spec, migrations: { ...keys, configMap: map.metadata.name } },
    files: [map, ...secrets],
  };
}

/** Returns the App resource as it is sent. */
export function appManifest({ ref, spec }: Bundle): Manifest {
  const { apiVersion, kind } = RESOURCE_TYPES.App;
  return { apiVersion, kind, metadata: ref, spec };
}
