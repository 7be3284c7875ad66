/** Finds the logins that a database container creates, so that the application can keep using them. Pure. */
import { credentialPart } from './database-use.ts';
import { placeholder, placeholdersIn, revealed } from './project/placeholder.ts';
import { scriptTextsOf } from './start-up-scripts.ts';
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

/** A shell script may compute a password, which the user must then supply. */
function known(password = ''): string {
  return /^\$(\{\w+\}|\(.*\)|[A-Z_]+)$/.test(password)
    ? placeholder({ kind: 'required', name: 'PASSWORD' })
    : password;
}

/** Returns the passwords by user. */
function loginsOf(service: KeptService): Map<string, string | undefined> {
  const allowsEmpty = Object.keys(service.variables).some((name) =>
    /ALLOW_EMPTY_(ROOT_)?PASSWORD$/.test(name),
  );
  const rootPassword = setting(service, 'ROOT_PASSWORD') ?? (allowsEmpty ? '' : undefined);
  const ofScripts = scriptTextsOf(service).flatMap((text) =>
    [...text.matchAll(CREATED_USER)].map(([, user = '', , password]) => [user, known(password)] as const),
  );
  return new Map([
    [revealed(setting(service, 'USER') ?? ''), setting(service, 'PASSWORD') ?? ''],
    ['root', rootPassword],
    ...ofScripts,
  ]);
}

export function translateLogins({ service, secrets }: ServiceContext): Keys {
  const entries = [...loginsOf(service)].flatMap(([user, password]): [string, Keys][] => {
    if (user === '' || password === undefined) return [];
    if (password === '') return [[user, {}]];
    const isKnown = placeholdersIn(password).every(({ kind }) => kind === 'secret');
    const key = `DATABASE_${user.replaceAll(/\W/g, '_').toUpperCase()}_PASSWORD`;
    return [[user, secrets.add(service.name, key, isKnown ? revealed(password) : undefined)]];
  });
  return Object.fromEntries(entries);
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
