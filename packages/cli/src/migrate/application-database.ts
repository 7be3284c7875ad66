/** Finds the database for commands that accept either an application or DATABASE_URL and a folder. */
import { join } from 'node:path';
import { UserError } from '@holdfast/base';
import { localDatabase, type LocalDatabase } from '@holdfast/machine';
import { adminUser } from '@holdfast/mariadb/accounts';
import { requireDatabase, type App } from '@holdfast/spec';
import { loadApp } from '@holdfast/spec/parse';
import type { CommandContext, CommonOptions } from '../command.ts';
import type { DatabaseOption } from '../commands/define.ts';
import { databaseUrl } from './migrate-database.ts';

export interface MigrationsDatabase extends LocalDatabase {
  /** The folder with the migration files. */
  readonly folder: string;
}

/** Returns the database in DATABASE_URL if a folder is given, and otherwise the application's, as its administrator. */
export async function databaseToRecord(
  folder: string | undefined,
  options: CommonOptions & DatabaseOption,
  context: CommandContext,
): Promise<MigrationsDatabase> {
  if (folder !== undefined && options.database === undefined) return { url: databaseUrl(context), folder };
  return applicationDatabase(adminUser, folder, options, context);
}

export interface LocatedMigrations {
  readonly folder: string;
  /** Its DATABASE_URL uses the migrator's account. */
  readonly context: CommandContext;
}

/**
 * Returns the given folder, or the application's folder together with its database.
 * @throws UserError
 */
export async function locateMigrations(
  folder: string | undefined,
  options: CommonOptions & DatabaseOption,
  context: CommandContext,
): Promise<LocatedMigrations> {
  if (folder !== undefined && options.database === undefined) return { folder, context };
  if (namesDatabase(options, context))
    throw new UserError('which folder has the migrations for the database in DATABASE_URL?');
  const database = await applicationDatabase(undefined, folder, options, context);
  const env = { ...context.env, DATABASE_URL: database.url };
  return { folder: database.folder, context: { ...context, env } };
}

/** Whether the command targets the database in DATABASE_URL rather than an application's. */
export function namesDatabase(
  { app, database }: CommonOptions & DatabaseOption,
  { env }: CommandContext,
): boolean {
  return (app ?? database) === undefined && Boolean(env['DATABASE_URL']);
}

/** @param user by default the database's migrator */
async function applicationDatabase(
  user: string | undefined,
  given: string | undefined,
  options: CommonOptions & DatabaseOption,
  context: CommandContext,
): Promise<MigrationsDatabase> {
  const { app, folder } = await loadApp(options.app, context.cwd);
  const path = given ?? migrationsFolder(app, folder, options.database);
  return {
    ...(await localDatabase(app, folder, { user, name: options.database, shell: context.env })),
    folder: path,
  };
}

/** @throws UserError when the application has no migration files */
export function migrationsFolder(app: App, folder: string, database: string | undefined): string {
  const { name, migrations } =
    app.database === undefined ? { name: '', migrations: undefined } : requireDatabase(app, database);
  if (migrations === undefined)
    throw new UserError(
      app.database?.additional === undefined
        ? 'the application has no migrations'
        : `the database ${name} has no migrations. To choose another: --database NAME`,
    );
  if (migrations.run !== undefined)
    throw new UserError(
      `the application migrates with its own command (${migrations.run}); use that program instead`,
    );
  return join(folder, migrations.path);
}
