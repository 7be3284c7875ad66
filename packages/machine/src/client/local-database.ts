/** Finds the database of an application on this machine, for tools that connect to it directly. */
import type { Environment } from '@holdfast/base';
import { connectionUrl } from '@holdfast/mariadb';
import { migratorOf, serviceUser } from '@holdfast/mariadb/accounts';
import { databaseNamesOf, requireDatabase, servicesWithAccount, type App } from '@holdfast/spec';
import { externalUrl } from '../platform/database/external-database.ts';
import { checkStateFolder } from '../platform/state/open-state-folder.ts';
import { stateFolder } from '../platform/state/state-folder.ts';
import { notRunning } from './app-folder.ts';
import { databaseEndpoint, storedPassword, writePort } from './database.ts';

export interface LocalDatabase {
  /** The URL contains a password. */
  readonly url: string;
  /** The services' accounts, if each service has its own. */
  readonly accounts?: readonly string[];
}

/**
 * @param user the account to use if Holdfast runs the server, by default the database's migrator
 * @param name by default the main database
 * @throws UserError when the application has no database, or it is not running
 */
export async function localDatabase(
  app: App,
  folder: string,
  {
    user: given,
    name,
    shell,
  }: { readonly user?: string | undefined; readonly name?: string | undefined; readonly shell: Environment },
): Promise<LocalDatabase> {
  const { database } = app;
  const chosen = requireDatabase(app, name);
  const state = stateFolder(folder);
  if (database === undefined || database.topology === 'external')
    return { url: await externalUrl(chosen, { state, folder, shell }) };
  const user = given ?? migratorOf(chosen.name, database.name);
  await checkStateFolder(state);
  const password = await storedPassword(state, user);
  if (password === undefined) throw await notRunning({ state });
  const endpoint = await databaseEndpoint(state);
  const host = endpoint.host;
  const port = writePort(endpoint, database, user);
  return {
    url: connectionUrl({ user, password, host, port, database: chosen.name }),
    accounts: servicesWithAccount(app)
      .filter((service) => databaseNamesOf(app, service).includes(chosen.name))
      .map((service) => serviceUser(service.name)),
  };
}
