/** Finds the database for commands that accept either an application or DATABASE_URL and a folder. */
import { join } from 'node:path';
import { UserError } from '../base/errors.ts';
import { loadApp } from '../app/load.ts';
import type { App } from '../app/model.ts';
import { adminUser, migratorUser, serviceUser } from '../database/accounts.ts';
import { connectionUrl } from '../database/connection-url.ts';
import { externalUrl } from '../platform/machine/external-database.ts';
import { readIfThere } from '../base/files.ts';
import { DATABASE_PROXY, isDatabaseServer } from '../platform/machine/process-record.ts';
import { stateFolder, type StateFolder } from '../platform/machine/state-folder.ts';
import { checkStateFolder } from '../platform/machine/open-state-folder.ts';
import { survivors } from '../platform/machine/survivors.ts';
import { databaseUrl } from './migrate/migrate-database.ts';
import { notRunning } from './verb-context.ts';
import { type CommonOptions, type VerbContext } from './verb.ts';

export interface DatabasePlace {
  /** The URL contains a password. */
  readonly url: string;
  /** The folder with the migration files. */
  readonly folder: string;
  /** The services' accounts, if each service has its own. */
  readonly accounts?: readonly string[];
}

/** Returns the database in DATABASE_URL if a folder is given, and otherwise the application's, as its administrator. */
export async function recordPlace(
  folder: string | undefined,
  options: CommonOptions,
  context: VerbContext,
): Promise<DatabasePlace> {
  if (folder !== undefined) return { url: databaseUrl(context), folder };
  return placeAs(adminUser, options, context);
}

export interface Located {
  readonly folder: string;
  /** Its DATABASE_URL uses the migrator's account. */
  readonly context: VerbContext;
}

/**
 * Returns the given folder, or the application's folder together with its database.
 * @throws UserError
 */
export async function locateMigrations(
  folder: string | undefined,
  options: CommonOptions,
  context: VerbContext,
): Promise<Located> {
  if (folder !== undefined) return { folder, context };
  if (namesDatabase(options, context))
    throw new UserError('which folder has the migrations for the database in DATABASE_URL?');
  const place = await placeAs(migratorUser, options, context);
  const env = { ...context.env, DATABASE_URL: place.url };
  return { folder: place.folder, context: { ...context, env } };
}

/** Whether the command targets the database in DATABASE_URL rather than an application's. */
export function namesDatabase({ app }: CommonOptions, { env }: VerbContext): boolean {
  return app === undefined && Boolean(env['DATABASE_URL']);
}

async function placeAs(user: string, options: CommonOptions, context: VerbContext): Promise<DatabasePlace> {
  const { app, folder } = await loadApp(options.app, context.cwd);
  if (app.migrations === undefined) throw new UserError('the application has no migrations');
  if (app.migrations.run !== undefined)
    throw new UserError(
      `the application migrates by a command (${app.migrations.run}), of which only that program knows more`,
    );
  const place = await databaseOf(app, folder, { user, shell: context.env });
  return { ...place, folder: join(folder, app.migrations.path) };
}

/**
 * Returns the database's URL.
 * @param user the account to use if Holdfast runs the server
 * @throws UserError when the database is not running
 */
export async function databaseOf(
  app: App,
  folder: string,
  { user, shell }: { readonly user: string; readonly shell: VerbContext['env'] },
): Promise<Omit<DatabasePlace, 'folder'>> {
  const { database } = app;
  const state = stateFolder(folder);
  if (database === undefined) throw new UserError('the application has no database');
  if (database.topology === 'external') {
    return { url: await externalUrl(database, { state, folder, shell }) };
  }
  await checkStateFolder(state);
  return {
    url: await ownUrl(state, user, database.name),
    accounts: app.services.map(({ name }) => serviceUser(name)),
  };
}

/** Returns the URL of the server that Holdfast runs on this machine. */
async function ownUrl(state: StateFolder, user: string, database: string): Promise<string> {
  const password = await readIfThere(join(state.generated, 'database', user));
  const running = password === undefined ? [] : await survivors(state);
  const records = running.map(({ record }) => record);
  // With several servers, the proxy leads to the primary.
  const server =
    records.find(({ id }) => id === DATABASE_PROXY) ?? records.find(({ id }) => isDatabaseServer(id));
  if (password === undefined || !server) throw await notRunning({ state });
  return connectionUrl({ user, password, host: server.host, port: server.port, database });
}
