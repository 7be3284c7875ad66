/** Reads the migration files of each database, or prepares its command. */
import { join } from 'node:path';
import { combinedContract, type DatabaseSet } from '@holdfast/engine/platform';
import { lastContract, readMigrations, type MigrationSet } from '@holdfast/migrator/files';
import { migratedDatabases, migratingService, type App, type Service } from '@holdfast/spec';
import type { MachineContext } from '../instances/environment.ts';
import type { Endpoints } from '../instances/service-environment.ts';
import { migrationCommand, type MigrationCommand } from './migration-command.ts';
import type { DatabaseForServices } from './resolve-database.ts';

export interface MigrationSource {
  readonly set: MigrationSet;
  readonly url: string;
  /** The URLs of the replicas whose lag a backfill must watch. */
  readonly replicas: readonly string[];
}

/** It has either files or a command. */
export interface ResolvedMigrations extends DatabaseSet {
  readonly source?: MigrationSource;
  readonly command?: MigrationCommand;
  /** How long the command may run, in ms. */
  readonly timeout?: number | undefined;
}

export interface MigrationsInput {
  readonly app: App;
  readonly context: MachineContext;
  readonly database: DatabaseForServices;
  readonly endpointsOf: (service: Service) => Endpoints;
  /**
   * Given for the active application, which keeps the files that were applied, or has none if they are unknown. The folder may
   * hold other files by now.
   */
  readonly applied: readonly ResolvedMigrations[] | undefined;
}

export async function resolveMigrations(input: MigrationsInput): Promise<ResolvedMigrations[]> {
  const { app, context, database, endpointsOf, applied } = input;
  const resolved: ResolvedMigrations[] = [];
  for (const one of migratedDatabases(app)) {
    const { name, isMain, migrations } = one;
    const url = database.migratorUrl(name);
    const service = migratingService(app, one);
    if (url === undefined) continue;
    if (migrations.run !== undefined && service !== undefined) {
      const endpoints = endpointsOf({ ...service, changesSchema: true });
      const command = await migrationCommand(app, { run: migrations.run, service, url, endpoints }, context);
      resolved.push({ name, isMain, set: command.id, command, timeout: migrations.timeout });
    } else if (applied === undefined) {
      const set = await readMigrations(join(context.folder, migrations.path));
      resolved.push({ name, isMain, set: set.id, source: { set, url, replicas: database.replicas ?? [] } });
    } else resolved.push(...applied.filter((kept) => kept.name === name && kept.source !== undefined));
  }
  return resolved;
}

export function lastContracts(migrations: readonly ResolvedMigrations[]): string | undefined {
  return combinedContract(
    migrations.map(({ name, isMain, source }) => ({
      name,
      isMain,
      version: lastContract(source?.set.files ?? [])?.version,
    })),
  );
}
