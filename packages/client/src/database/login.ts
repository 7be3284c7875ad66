/** Finds the account that `--login` names. Pure. */
import { UserError } from '@holdfast/base';
import { declaredUser, migratorUser, serviceUser } from '@holdfast/mariadb/accounts';
import { servicesWithAccount, type App } from '@holdfast/spec';

/** @throws UserError when the application has no such account */
export function userOfLogin(app: App, login: string): string {
  const declared = (app.database?.topology === 'external' ? undefined : app.database?.accounts) ?? [];
  const users = new Map([
    ...declared.map((one) => [one.name, declaredUser(one)] as const),
    ...servicesWithAccount(app).map(({ name }) => [name, serviceUser(name)] as const),
    ['migrator', migratorUser],
  ]);
  const user = users.get(login);
  if (user !== undefined) return user;
  throw new UserError(
    `--login is an entry of database.accounts, a service with a database account, or migrator, not "${login}". ` +
      `This application has: ${[...users.keys()].join(', ')}`,
  );
}
