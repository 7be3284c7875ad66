/**
 * The keys in the Secret of database URLs. Each begins with an account's key, which is a service's name or begins with `migrator`.
 * They cannot clash, because that name is reserved, and the names of services and databases have no dot. Pure.
 */
import { databaseNamesOf, mainDatabaseName, requireDatabase, type App, type Service } from '@holdfast/spec';
import { namesOf } from './names.ts';

export const MIGRATOR_KEY = 'migrator';
export const REPLICAS_KEY = 'migrator.replicas';

/** An account, by its key, in one database. */
export interface Login {
  readonly account: string;
  readonly database: string;
}

export interface SecretKey {
  readonly secret: string;
  readonly key: string;
}

/** @param database by default the main one */
export function migratorLogin(app: App, database = mainDatabaseName(app)): Login {
  const account = database === mainDatabaseName(app) ? MIGRATOR_KEY : `${MIGRATOR_KEY}.of.${database}`;
  return { account, database };
}

/** Returns the login of a service's container, by default for its first database. */
export function serviceLogin(app: App, service: Service, database?: string): Login {
  const [first] = databaseNamesOf(app, service);
  const account = service.changesSchema ? migratorLogin(app, first).account : service.name;
  return { account, database: database ?? first };
}

/** Returns the key of the direct URL. */
export function urlKey(app: App, { account, database }: Login): string {
  return database === mainDatabaseName(app) ? account : `${account}.in.${database}`;
}

/** Returns the key of the DATABASE_READ_URL beside the URL under `key`. */
export function readKey(key: string): string {
  return `${key}.read`;
}

/** Returns the key of the URL that leads to the pod's SQL proxy, in place of the one under `key`. */
export function proxyKey(key: string): string {
  return `${key}.proxy`;
}

/** Returns the key with the hash of a database's active migration files. */
export function activeSetKey(app: App, database: string): string {
  return `${migratorLogin(app, database).account}.set`;
}

/** Returns whether a key has a URL with which migrations are applied. */
export function isMigratorKey(key: string): boolean {
  return key.split('.')[0] === MIGRATOR_KEY && !/\.(?:set|read|read\.proxy)$/.test(key);
}

/** Returns the Secret and key that hold a login's URL. */
export function urlSource(app: App, login: Login): SecretKey {
  const url = app.database === undefined ? undefined : requireDatabase(app, login.database).url;
  return url?.kind === 'secret' ? url : { secret: namesOf(app.name).urls, key: urlKey(app, login) };
}
