/** Everything that `deploy` sends: the App's spec and the files that it names. */
import { RESOURCE_TYPES } from '@holdfast/kube';
import type { AppSpec } from '@holdfast/spec';
import type { Manifest } from '../../platform/objects/manifest.ts';
import type { AppRef } from '../app-access.ts';
import { withoutBuilds } from './built-images.ts';
import type { ClusterFile } from './cluster-file.ts';
import { migrationFilesMap, migrationsFolder, readMigrationFiles } from './migration-files.ts';
import { packServiceFiles } from './service-files.ts';

export interface Bundle {
  readonly ref: AppRef;
  readonly spec: AppSpec;
  /** The ConfigMap with the migration files, and the Secrets with the services' files. */
  readonly files: readonly Manifest[];
}

/** @throws UserError for files that are invalid or cannot be sent */
export async function bundleOf(file: ClusterFile, namespace: string): Promise<Bundle> {
  const { app, spec: written, folder } = file;
  const ref = { namespace, name: app.name };
  const { services, secrets } = await packServiceFiles(ref, withoutBuilds(written.services), folder);
  const spec = { ...written, services };
  const migrations = migrationsFolder(file);
  if (migrations === undefined) return { ref, spec, files: secrets };
  const map = migrationFilesMap(ref, await readMigrationFiles(migrations));
  return {
    ref,
    spec: { ...spec, migrations: { ...spec.migrations, configMap: map.metadata.name } },
    files: [map, ...secrets],
  };
}

/** Returns the App resource as it is sent. */
export function appManifest({ ref, spec }: Bundle): Manifest {
  const { apiVersion, kind } = RESOURCE_TYPES.App;
  return { apiVersion, kind, metadata: ref, spec };
}
