/** Finds the logins that a database container creates, so that the application can keep using them. Pure. */
import { placeholdersIn, revealed } from './project/placeholder.ts';
import type { Keys, KeptService, ServiceContext } from './translation.ts';

const CREATED_USER =
  /\b(?:CREATE\s+USER(?:\s+IF\s+NOT\s+EXISTS)?|ALTER\s+USER|GRANT\s[^;]*?\sTO)\s+['"`]?([\w.-]+)['"`]?(?:@\S+)?\s+IDENTIFIED\s+(?:WITH\s+\S+\s+)?BY\s+(['"])([^'"\\]*)\2/gi;

/** Returns the value of a variable of the official images, which also take each from a file. */
function setting({ variables, files }: KeptService, name: string): string | undefined {
  const [value] = ['MARIADB_', 'MYSQL_'].flatMap(
    (prefix) =>
      variables[prefix + name] ??
      files.find(({ path }) => path === variables[`${prefix}${name}_FILE`])?.text?.trimEnd() ??
      [],
  );
  return value;
}

export function translateLogins({ service, secrets }: ServiceContext): Keys {
  const allowsEmpty = Object.keys(service.variables).some((name) =>
    /ALLOW_EMPTY_(ROOT_)?PASSWORD$/.test(name),
  );
  const rootPassword = setting(service, 'ROOT_PASSWORD') ?? (allowsEmpty ? '' : undefined);
  const ofScripts = service.files.flatMap(({ text = '' }) =>
    [...text.matchAll(CREATED_USER)].map(([, user = '', , password]) => [user, password] as const),
  );
  const logins = new Map([
    [revealed(setting(service, 'USER') ?? ''), setting(service, 'PASSWORD') ?? ''],
    ['root', rootPassword],
    ...ofScripts,
  ]);
  const entries = [...logins].flatMap(([user, password]): [string, Keys][] => {
    if (user === '' || password === undefined) return [];
    if (password === '') return [[user, {}]];
    const isKnown = placeholdersIn(password).every(({ kind }) => kind === 'secret');
    const key = `DATABASE_${user.replaceAll(/\W/g, '_').toUpperCase()}_PASSWORD`;
    return [[user, secrets.add(service.name, key, isKnown ? revealed(password) : undefined)]];
  });
  return Object.fromEntries(entries);
}
