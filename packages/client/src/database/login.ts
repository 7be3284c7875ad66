/** Finds the account that `--login` names. Pure. */
import { UserError } from '@holdfast/base';
import { declaredUser, migratorOf, serviceUser } from '@holdfast/mariadb/accounts';
import {
  databaseNamesOf,
  mainDatabaseName,
  requireDatabase,
  servicesWithAccount,
  type App,
} from '@holdfast/spec';
import type { UrlRequest } from '../app-client.ts';

/**
 * Returns the account and the database for a URL. The user is empty without a login, and the database is by default the login's first.
 * @throws UserError when the application has no such account or database, or the one does not reach the other
 */
export function loginOf(app: App, { login, database }: UrlRequest): { user: string; database: string } {
  const { name } = requireDatabase(app, database);
  if (login === undefined) return { user: '', database: name };
  if (login === 'migrator') return { user: migratorOf(name, mainDatabaseName(app)), database: name };
  const { user, databases } = accountNamed(app, login);
  if (database === undefined) return { user, database: databases[0] };
  if (databases.includes(name)) return { user, database: name };
  throw new UserError(
    `${login} does not reach the database ${name}. Its databases are: ${databases.join(', ')}`,
  );
}

function accountNamed(app: App, login: string): { user: string; databases: readonly [string, ...string[]] } {
  const declared = (app.database?.topology === 'external' ? undefined : app.database?.accounts) ?? [];
  const accounts = [
    ...declared.map((one) => ({ ...one, user: declaredUser(one) })),
    ...servicesWithAccount(app).map((one) => ({ ...one, user: serviceUser(one.name) })),
  ];
  const found = accounts.find(({ name }) => name === login);
  if (found !== undefined) return { user: found.user, databases: databaseNamesOf(app, found) };
  throw new UserError(
    `--login is an entry of database.accounts, a service with a database account, or migrator, not "${login}". ` +
      `This application has: ${[...accounts.map(({ name }) => name), 'migrator'].join(', ')}`,
  );
}
