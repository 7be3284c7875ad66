/** Where each database's migrations come from on a cluster, and the hash that names their Job. Pure. */
import type { DatabaseSet } from '@holdfast/engine/platform';
import { migratedDatabases, type App, type Migrations } from '@holdfast/spec';
import { commandSetOf, migrationCommand, type MigrationJobCommand } from './command-job.ts';
import type { MigrationFiles } from './injected-containers.ts';
import { migrationSetOf } from './migration-job.ts';

export type FilesByDatabase = Readonly<Record<string, MigrationFiles>>;

export type ClusterMigrations = DatabaseSet &
  (
    | { readonly files: MigrationFiles; readonly command?: undefined }
    | { readonly command: MigrationJobCommand; readonly files?: undefined }
  );

export function clusterMigrations(app: App): ClusterMigrations[] {
  return migratedDatabases(app).flatMap((database): ClusterMigrations[] => {
    const { name, isMain, migrations } = database;
    const files = filesOf(migrations);
    if (files !== undefined) return [{ name, isMain, files, set: migrationSetOf(app, database, files) }];
    const command = migrationCommand(app, database);
    return command === undefined ? [] : [{ name, isMain, command, set: commandSetOf(app, command) }];
  });
}

export function migrationFilesOf(app: App): FilesByDatabase {
  const entries = migratedDatabases(app).flatMap(({ name, migrations }) => {
    const files = filesOf(migrations);
    return files === undefined ? [] : [[name, files] as const];
  });
  return Object.fromEntries(entries);
}

/** Returns whether a Job runs a command for any database. */
export function runsMigrationCommand(app: App): boolean {
  return migratedDatabases(app).some((database) => migrationCommand(app, database) !== undefined);
}

function filesOf({ image, configMap }: Migrations): MigrationFiles | undefined {
  if (image !== undefined) return { image };
  return configMap === undefined ? undefined : { configMap };
}
