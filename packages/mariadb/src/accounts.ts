/** The names of Holdfast's accounts, and the schemas that they may use. Pure. */
import { shortDigest } from '@holdfast/base';
import type { DeclaredAccount } from './options.ts';
import { quotedName } from './sql/quote.ts';

/** A login with its password in clear text. */
export interface Account {
  readonly user: string;
  readonly password: string;
  /** Other passwords that are also valid during a rotation. */
  readonly also?: readonly string[];
}

/** The name of the administrator's account. */
export const adminUser = 'holdfast';

/** The name of the main database's migrator. */
export const migratorUser = 'holdfast-migrator';

/** Each database has its own migrator, because a service that changes its schema logs in with that account. */
export function migratorOf(database: string, main: string): string {
  return database === main ? migratorUser : `${migratorUser}-${database}`;
}

/** Returns whether an account is the migrator of any database. */
export function isMigratorUser(user: string): boolean {
  return user === migratorUser || user.startsWith(`${migratorUser}-`);
}

/** Holdfast owns the accounts with this prefix, and drops those whose service no longer exists. */
const servicePrefix = 'holdfast-service-';

/** Returns the name of a service's account. */
export function serviceUser(service: string): string {
  return `${servicePrefix}${service}`;
}

/** Returns the service that an account belongs to, or the account's name if it is not a service's. */
export function serviceOf(user: string): string {
  return user.startsWith(servicePrefix) ? user.slice(servicePrefix.length) : user;
}

/** The SQL proxy spreads an account's reads with a second one, which has the same passwords and can only read. */
export const SPREAD_PREFIX = 'holdfast-spread-';

export function spreadUser(user: string): string {
  return user.replace(/^holdfast-/, SPREAD_PREFIX);
}

/** Returns the account that a spread one reads for. Any other is returned as it is. */
export function withoutSpread(user: string): string {
  return user.startsWith(SPREAD_PREFIX) ? user.replace(SPREAD_PREFIX, 'holdfast-') : user;
}

/** The access is part of the name, so a change of it replaces the account, along with its password and its connections. */
export const DECLARED_PREFIXES = { read: 'holdfast-reader-', write: 'holdfast-writer-' } as const;

/** Returns the name of an account of `database.accounts`. */
export function declaredUser({ name, access }: Pick<DeclaredAccount, 'name' | 'access'>): string {
  return DECLARED_PREFIXES[access] + name;
}

export function isDeclaredUser(user: string): boolean {
  return Object.values(DECLARED_PREFIXES).some((prefix) => user.startsWith(prefix));
}

/** The schema that drills create for their writes and drop afterwards. */
export const DRILL_SCHEMA = 'holdfast_drill';

/** Returns the schemas in which an import keeps the new and the old tables. A name has at most 64 characters. */
export function importSchemas(database: string): Record<'staging' | 'replaced', string> {
  const prefix = database.length <= 50 ? database : database.slice(0, 34) + shortDigest(database);
  return { staging: `${prefix}_holdfast_new`, replaced: `${prefix}_holdfast_old` };
}

/** Returns what follows ON in a GRANT on a whole database. */
export function grantedDatabase(name: string): string {
  return `${quotedName(grantPattern(name))}.*`;
}

/** Escapes a database name for GRANT, where `_` and `%` are wildcards. */
export function grantPattern(database: string): string {
  return database.replaceAll(/[\\_%]/g, '\\$&');
}
