/** Everything that `deploy` sends: the App's spec and, if they come from a folder, the migration files. */
import { resolve } from 'node:path';
import { isMap } from '../../../base/raw-value.ts';
import { RESOURCE_TYPES } from '../../../kube/kube-object.ts';
import type { Manifest } from '../../../platform/kubernetes/objects/manifest.ts';
import type { AppRef } from '../app-access.ts';
import type { ClusterFile } from './cluster-file.ts';
import { migrationFilesMap, readMigrationFiles } from './migration-files.ts';

export interface Bundle {
  readonly ref: AppRef;
  readonly spec: Readonly<Record<string, unknown>>;
  /** The ConfigMap with the migration files. */
  readonly files?: Manifest;
}

/** @throws UserError for migrations that are invalid or cannot be sent */
export async function bundleOf({ app, spec, folder }: ClusterFile, namespace: string): Promise<Bundle> {
  const ref = { namespace, name: app.name };
  const { migrations } = app;
  const { image, configMap, run } = migrations ?? {};
  const isBrought = migrations !== undefined && (image ?? configMap ?? run) === undefined;
  if (!isBrought) return { ref, spec };
  const files = migrationFilesMap(ref, await readMigrationFiles(resolve(folder, migrations.path)));
  const written = isMap(spec['migrations']) ? spec['migrations'] : {};
  return { ref, spec: { ...spec, migrations: { ...written, configMap: files.metadata.name } }, files };
}

/** Returns the App resource as it is sent. */
export function appManifest({ ref, spec }: Bundle): Manifest {
  const { apiVersion, kind } = RESOURCE_TYPES.App;
  return { apiVersion, kind, metadata: ref, spec };
}
