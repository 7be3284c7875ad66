/** Translates the logins of the database container, so that the application can keep using them. Pure. */
import { defined } from '@holdfast/base';
import { credentialPart } from './database-use.ts';
import { placeholdersIn, revealed } from './project/placeholder.ts';
import { isGranted, loginsOf, loginsShownBy } from './server-logins.ts';
import type { Keys, KeptService, ServiceContext } from './translation.ts';

export function translateLogins(context: ServiceContext): Keys {
  const { service, secrets, note } = context;
  const entries = [...loginsOf(service)].flatMap(([user, password]): [string, Keys][] => {
    if (user === '' || password === undefined) return [];
    const databases = databasesOfLogin(user, context);
    if (databases?.length === 0) {
      note(
        '',
        `the login ${user} is left out, because no service is seen to use it; see \`database.logins\``,
      );
      return [];
    }
    if (password === '') return [[user, defined({ databases })]];
    const isKnown = placeholdersIn(password).every(({ kind }) => kind === 'secret');
    const key = `DATABASE_${user.replaceAll(/\W/g, '_').toUpperCase()}_PASSWORD`;
    const source = secrets.add(service.name, key, isKnown ? revealed(password) : undefined);
    return [[user, { ...source, ...defined({ databases }) }]];
  });
  return Object.fromEntries(entries);
}

/** A login's password is in each pod that accepts it, so it goes only to the databases of the services that may use it. */
function databasesOfLogin(
  user: string,
  { service: server, databases }: ServiceContext,
): string[] | undefined {
  const { managed, reachedBy } = databases;
  if (managed.size < 2) return undefined;
  const firsts = [...reachedBy].flatMap(([client, reached]) =>
    mayLogIn(client, reached, user, server) ? reached.slice(0, 1) : [],
  );
  return [...managed].flatMap(([name, inFile]) => (firsts.includes(name) ? inFile : []));
}

/** A service that shows no login has it in its code. An installer is given only root's password. */
function mayLogIn(
  client: KeptService,
  reached: readonly string[],
  user: string,
  server: KeptService,
): boolean {
  const shown = loginsShownBy(client, server);
  if (shown.length === 0) return reached.some((name) => isGranted(user, name, server));
  const isInstaller = Object.keys(client.source.environment ?? {}).some((name) => /ROOT_PASS/i.test(name));
  return shown.includes(user) || (user === 'root' && isInstaller);
}

/** An installer that is given the root password creates its own account, which no service may do here. */
export function noteUnknownLogin({ service, provided, note }: ServiceContext, database: KeptService): void {
  if (provided.has('DATABASE_USER')) return;
  const logins = loginsOf(database);
  for (const [name, value] of Object.entries(service.variables)) {
    const isUser = !name.endsWith('FILE') && credentialPart(name, value, service, database) === 'USER';
    if (isUser && value !== '' && logins.get(revealed(value)) === undefined)
      note(
        `environment.${name}`,
        'is a login that the server is not seen to create, and a service cannot create accounts or databases; add it to `database.logins`',
      );
  }
}
