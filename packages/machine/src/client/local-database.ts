/** Finds the database of an application on this machine, for tools that connect to it directly. */
import { UserError, type Environment } from '@holdfast/base';
import { connectionUrl } from '@holdfast/mariadb';
import { serviceUser } from '@holdfast/mariadb/accounts';
import { servicesWithAccount, type App } from '@holdfast/spec';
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
 * @param user the account to use if Holdfast runs the server
 * @throws UserError when the application has no database, or it is not running
 */
export async function localDatabase(
  app: App,
  folder: string,
  { user, shell }: { readonly user: string; readonly shell: Environment },
): Promise<LocalDatabase> {
  const { database } = app;
  const state = stateFolder(folder);
  if (database === undefined) throw new UserError('the application has no database');
  if (database.topology === 'external') return { url: await externalUrl(database, { state, folder, shell }) };
  await checkStateFolder(state);
  const password = await storedPassword(state, user);
  if (password === undefined) throw await notRunning({ state });
  const endpoint = await databaseEndpoint(state);
  const host = endpoint.host;
  const port = writePort(endpoint, database, user);
  return {
    url: connectionUrl({ user, password, host, port, database: database.name }),
    accounts: servicesWithAccount(app).map(({ name }) => serviceUser(name)),
  };
}
