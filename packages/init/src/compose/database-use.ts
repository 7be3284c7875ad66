/** Works out which server and which of its databases a service's variables refer to. Pure. */
import { filled } from './project/placeholder.ts';
import { HOST_WORD, isOneOf, referencesIn } from './references.ts';
import type { KeptService } from './translation.ts';

const NAME_VARIABLE = /((DB|DATABASE|MYSQL)_*NAME|DATABASE|DB|SCHEMA)(_+FILE)?$/i;
const USER_VARIABLE = /(USER(_?NAME)?|LOGIN)(_+FILE)?$/i;
const OTHER_PRODUCT = /POSTGRES|^PG|MONGO|REDIS|INFLUX/i;
const DATABASE_WORD = /(^|_)DB|DATABASE|MYSQL|MARIADB|SQL|DATASOURCE/i;

/** For each part of an account: the names that hold it in a client, and in the database's container. */
const CREDENTIALS: readonly (readonly [part: string, client: RegExp, server: RegExp])[] = [
  ['PASSWORD', /(PASS|PASSWD|PASSWORD|PWD|PW)(_+FILE)?$/i, /^(MYSQL|MARIADB)_(ROOT_)?PASSWORD(_FILE)?$/],
  ['USER', USER_VARIABLE, /^(MYSQL|MARIADB)_USER(_FILE)?$/],
  ['NAME', NAME_VARIABLE, /^(MYSQL|MARIADB)_DATABASE(_FILE)?$/],
];

export function isNameVariable(name: string): boolean {
  return NAME_VARIABLE.test(name) && !OTHER_PRODUCT.test(name);
}

export function pointsAt(value: string, { hosts }: Pick<KeptService, 'hosts'>): boolean {
  return isOneOf(hosts, value) || referencesIn(value, hosts).length > 0;
}

/** Returns the hosts and URLs that share the longest prefix with a variable, as `DB_HOST` does with `DB_PORT`. */
export function hostsBeside(name: string, { variables }: KeptService): { prefix: string; value: string }[] {
  const found = Object.entries(variables)
    .filter(([other, value]) => HOST_WORD.test(other) && value !== '' && !other.endsWith('_ROOT_HOST'))
    .map(([other, value]) => ({ prefix: other.replace(HOST_WORD, ''), value }))
    .filter(({ prefix }) => prefix !== '' && `${name}_`.startsWith(prefix));
  return found.filter(({ prefix }) => found.every((other) => other.prefix.length <= prefix.length));
}

/** Returns PASSWORD, USER or NAME if the variable holds that for the server `database`. */
export function credentialPart(
  name: string,
  value: string,
  service: KeptService,
  database: KeptService,
): string | undefined {
  const [part, client, server] = CREDENTIALS.find(([, pattern]) => pattern.test(name)) ?? [];
  if (client === undefined || service.isServer || isSwitch(name, value)) return undefined;
  // APP_URL says nothing about APP_DB_USER.
  const beside = hostsBeside(name, service).filter(
    ({ prefix }) => DATABASE_WORD.test(prefix) || prefix === name.replace(client, ''),
  );
  if (beside.length > 0) return beside.some((host) => pointsAt(host.value, database)) ? part : undefined;
  const isSame = Object.entries(database.variables).some(
    ([key, own]) => server?.test(key) === true && filled(own, 'secret') === filled(value, 'secret'),
  );
  return isForDatabase(name, value, isSame) ? part : undefined;
}

export function isUserVariable(
  name: string,
  value: string,
  service: KeptService,
  database: KeptService,
): boolean {
  const isByName = USER_VARIABLE.test(name) && DATABASE_WORD.test(name) && !OTHER_PRODUCT.test(name);
  return isByName || credentialPart(name, value, service, database) === 'USER';
}

function isSwitch(name: string, value: string): boolean {
  // Keycloak's KC_DB chooses the driver.
  if (/(^|_)DB$/i.test(name) && /^(mysql|mariadb)$/i.test(value)) return true;
  return /EMPTY|RANDOM/i.test(name) || /^(true|false|yes|no|[01])$/i.test(value);
}

function isForDatabase(name: string, value: string, isSame: boolean): boolean {
  return DATABASE_WORD.test(name) && !OTHER_PRODUCT.test(name) && (isSame || value === 'root');
}

/** Matches what precedes the database's name in a URL, a Go DSN or a list of keys and values, and then the name. */
export const DATABASE_NAME =
  /((?:\/\/[^/\s]+|tcp\([^)]*\))\/|\b(?:dbname|database|initial catalog)\s*=\s*)([^/?;&,\s"']+)/gi;

export function databasesIn(connection: string): string[] {
  return [...connection.matchAll(DATABASE_NAME)].map(([, , name = '']) => name);
}

/** Returns the databases on the server `database` that a service's variables name. */
export function databasesOf(service: KeptService, database: KeptService): string[] {
  return Object.entries(service.variables).flatMap(([name, value]) => {
    if (value !== '' && credentialPart(name, value, service, database) === 'NAME') return [value];
    return pointsAt(value, database) ? databasesIn(value) : [];
  });
}
