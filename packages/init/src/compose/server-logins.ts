/** Finds the logins that a database container creates, what they may reach, and which of them a service shows. Pure. */
import { isUserVariable, pointsAt } from './database-use.ts';
import { textsOf } from './kept-services.ts';
import { placeholder, revealed } from './project/placeholder.ts';
import { scriptTextsOf } from './start-up-scripts.ts';
import type { KeptService } from './translation.ts';

const CREATED_USER =
  /\b(?:CREATE\s+USER(?:\s+IF\s+NOT\s+EXISTS)?|ALTER\s+USER|GRANT\s[^;]*?\sTO)\s+['"`]?([\w.-]+)['"`]?(?:@\S+)?\s+IDENTIFIED\s+(?:WITH\s+\S+\s+)?BY\s+(['"])([^'"\\]*)\2/gi;

const GRANT = /\bGRANT\s[^;]*?\sON\s+(\S+?)\.\S+\s+TO\s+['"`]?([\w.-]+)/gi;
/** Matches the user in a URL, a Go DSN, a connection string or a command line. */
const NAMED_USER =
  /(?:\/\/|^(?=\S*@tcp\())([\w.-]+)(?=(?::[^/\s]*)?@)|(?:\b(?:user ?(?:id|name)?|uid) *[= ] *|\s-u *)["']?([\w.-]+)/gim;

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
export function loginsOf(service: KeptService): Map<string, string | undefined> {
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

/** A login of which no privilege is known may have any. */
export function isGranted(user: string, database: string, server: KeptService): boolean {
  const ofScripts = scriptTextsOf(server).flatMap((text) =>
    [...text.matchAll(GRANT)].flatMap(([, on = '', to]) =>
      to === user ? on.replaceAll(/[\\`"']/g, '') : [],
    ),
  );
  const ofImage = revealed(setting(server, 'USER') ?? '') === user ? setting(server, 'DATABASE') : undefined;
  const patterns = ofImage === undefined ? ofScripts : [ofImage, ...ofScripts];
  // A shell's variable that could not be expanded may stand for any name.
  const matches = (pattern: string): boolean =>
    /[*$]/.test(pattern) ||
    new RegExp(
      `^${pattern.replaceAll(/[^%]+|%/g, (part) => (part === '%' ? '.*' : RegExp.escape(part)))}$`,
    ).test(database);
  return user === 'root' || patterns.length === 0 || patterns.some(matches);
}

/** Returns those of the server's logins that a service's variables, commands and files name. */
export function loginsShownBy(service: KeptService, server: KeptService): string[] {
  const ofVariables = Object.entries(service.variables).flatMap(([name, value]) =>
    isUserVariable(name, value, service, server) ? revealed(value) : [],
  );
  const ofTexts = textsOf(service)
    .filter((text) => pointsAt(text, server))
    .flatMap((text) => [...revealed(text).matchAll(NAMED_USER)].map(([, inUrl, other]) => inUrl ?? other));
  const named = new Set([...ofVariables, ...ofTexts]);
  return [...loginsOf(server).keys()].filter((user) => user !== '' && named.has(user));
}
