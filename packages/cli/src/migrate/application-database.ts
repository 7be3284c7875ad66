/** Finds the database for commands that accept either an application or DATABASE_URL and a folder. */
import { join } from 'node:path';
import { UserError } from '@holdfast/base';
import { localDatabase, type LocalDatabase } from '@holdfast/machine';
import { adminUser, migratorUser } from '@holdfast/mariadb/accounts';
import type { App } from '@holdfast/spec';
import { loadApp } from '@holdfast/spec/parse';
import type { CommandContext, CommonOptions } from '../command.ts';
import { databaseUrl } from './migrate-database.ts';

export interface MigrationsDatabase extends LocalDatabase {
  /** The folder with the migration files. */
  readonly folder: string;
}

/** Returns the database in DATABASE_URL if a folder is given, and otherwise the application's, as its administrator. */
export async function databaseToRecord(
  folder: string | undefined,
  options: CommonOptions,
  context: CommandContext,
): Promise<MigrationsDatabase> {
  if (folder !== undefined) return { url: databaseUrl(context), folder };
  return applicationDatabase(adminUser, options, context);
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
  options: CommonOptions,
  context: CommandContext,
): Promise<LocatedMigrations> {
  if (folder !== undefined) return { folder, context };
  if (namesDatabase(options, context))
    throw new UserError('which folder has the migrations for the database in DATABASE_URL?');
  const database = await applicationDatabase(migratorUser, options, context);
  const env = { ...context.env, DATABASE_URL: database.url };
  return { folder: database.folder, context: { ...context, env } };
}

/** Whether the command targets the database in DATABASE_URL rather than an application's. */
export function namesDatabase({ app }: CommonOptions, { env }: CommandContext): boolean {
  return app === undefined && Boolean(env['DATABASE_URL']);
}

async function applicationDatabase(
  user: string,
  options: CommonOptions,
  context: CommandContext,
): Promise<MigrationsDatabase> {
  const { app, folder } = await loadApp(options.app, context.cwd);
  const path = migrationsFolder(app, folder);
  return { ...(await localDatabase(app, folder, { user, shell: context.env })), folder: path };
}

/** @throws UserError when the application has no migration files */
export function migrationsFolder({ migrations }: App, folder: string): string {
  if (migrations === undefined) throw new UserError('the application has no migrations');
  if (migrations.run !== undefined)
    throw new UserError(
      `the application migrates with its own command (${migrations.run}); use that program instead`,
    );
  return join(folder, migrations.path);
}
