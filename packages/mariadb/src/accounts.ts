/**
 * Generates the SQL that creates the accounts of a server that Holdfast runs. The server runs it as its `init_file` at
 * each start, before it accepts clients. The SQL is idempotent, and passwords appear only as the hash that MariaDB
 * stores. The server reads one statement per line and stops at the first that fails.
 */

import { createHash } from 'node:crypto';
import { shortDigest } from '@holdfast/base';
import type { DeclaredAccount } from './options.ts';
import { TOLERATE_MEMORY_TABLES } from './tables/memory-tables.ts';

/** A login with its password in clear text. */
export interface Account {
  readonly user: string;
  readonly password: string;
  /** Other passwords that are also valid during a rotation. */
  readonly also?: readonly string[];
}

/** Returns a view of an account that always has its current password. */
export function liveAccount(account: () => Account): Account {
  return {
    get user() {
      return account().user;
    },
    get password() {
      return account().password;
    },
  };
}

export interface AccountLimit {
  /** The most connections to one server. */
  readonly connections: number;
  /** The longest time of one statement, in ms. */
  readonly timeLimit?: number;
  /** The users of the services that log in with this account. */
  readonly services: readonly string[];
}

export interface DatabaseAccounts {
  /** The application's database, created when it is missing. */
  readonly database: string;
  /** The account that Holdfast itself uses. It has all privileges. */
  readonly admin: Account;
  /** Has all privileges on the application's database and on the schemas of drills and imports, without GRANT OPTION. */
  readonly migrator: Account;
  /**
   * One account per service. It may read and write rows and call routines, but not change the schema. See
   * table-privileges.ts.
   */
  readonly services: readonly Account[];
  /** The accounts of people and tools. A server has only those that `limits` names, which are the ones in the file. */
  readonly declared?: readonly Account[];
  /** By user, from account-limits.ts. */
  readonly limits?: Readonly<Record<string, AccountLimit>>;
  /** The accounts that members use among themselves. Only a database with several servers has them. */
  readonly members?: MemberAccounts;
}

export interface MemberAccounts {
  /** One account per member, with which it replicates from the others. */
  readonly replicas: readonly Account[];
  /** Writes heartbeat rows, which have a database of their own. */
  readonly heartbeat: Account;
}

/** The name of the administrator's account. */
export const adminUser = 'holdfast';

/** The name of the migrator's account. */
export const migratorUser = 'holdfast-migrator';

/** Returns the name of a member's replication account. */
export function replicaUser(member: string): string {
  return `holdfast-replica-${member}`;
}

export const heartbeatUser = 'holdfast-heartbeat';

/** The table that holds the heartbeat rows. */
export const HEARTBEAT_TABLE = 'holdfast_heartbeat.beat';
/** Each heartbeat inserts a new row, because an update would wait for the row lock of an unacknowledged heartbeat. */
export const BEAT = `INSERT INTO ${HEARTBEAT_TABLE} () VALUES ()`;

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

/** The access is part of the name, so a change of it replaces the account, along with its password and its connections. */
export const DECLARED_PREFIXES = { read: 'holdfast-reader-', write: 'holdfast-writer-' } as const;
const DECLARED_PATTERN = `^(${Object.values(DECLARED_PREFIXES).join('|')})`;

/** Returns the name of an account of `database.accounts`. */
export function declaredUser({ name, access }: Pick<DeclaredAccount, 'name' | 'access'>): string {
  return DECLARED_PREFIXES[access] + name;
}

export function isDeclaredUser(user: string): boolean {
  return Object.values(DECLARED_PREFIXES).some((prefix) => user.startsWith(prefix));
}

/** The MariaDB host patterns from which the migrator and the services may log in. The administrator is always local. */
export type AccountHosts = readonly string[];

/** The number of random bytes in a generated password. */
export const PASSWORD_BYTES = 24;

/** The schema that drills create for their writes and drop afterwards. */
export const DRILL_SCHEMA = 'holdfast_drill';

/** Returns the schemas in which an import keeps the new and the old tables. A name has at most 64 characters. */
export function importSchemas(database: string): Record<'staging' | 'replaced', string> {
  const prefix = database.length <= 50 ? database : database.slice(0, 34) + shortDigest(database);
  return { staging: `${prefix}_holdfast_new`, replaced: `${prefix}_holdfast_old` };
}

/** MariaDB sees a client on the Unix socket as `localhost`, and a local TCP client as 127.0.0.1. */
export const localHosts: AccountHosts = ['127.0.0.1', 'localhost'];

/** The Unix socket, and any address. */
export const anyHost: AccountHosts = ['localhost', '%'];

/**
 * These are granted on the whole database. If it has tables of the ledger or the migrations, table-privileges.ts limits writes to the other tables.
 */
const serviceReadPrivileges = 'SELECT, SHOW VIEW, EXECUTE, CREATE TEMPORARY TABLES, LOCK TABLES';
const servicePrivileges = `${serviceReadPrivileges}, INSERT, UPDATE, DELETE`;
/** A routine may write with the privileges of its definer, so a reader calls none. A writer gets its writes from table-privileges.ts. */
const readerPrivileges = 'SELECT, SHOW VIEW';
const writerPrivileges = `${readerPrivileges}, EXECUTE, CREATE TEMPORARY TABLES`;

/**
 * Returns the SQL, one statement per line. It also drops the installer's passwordless accounts (anonymous users and
 * socket-authenticated root), the services' and the declared accounts that are not in `accounts`, and Holdfast's accounts for hosts
 * that are not in `hosts`.
 */
export function accountsSql(accounts: DatabaseAccounts, hosts: AccountHosts = localHosts): string {
  return allAccounts(accounts, hosts, makeAccount)
    .map((statement) => `${statement};\n`)
    .join('');
}

/**
 * Like `accountsSql`, but for a running server whose accounts are unknown. Services are connected to it, so their
 * accounts keep their current write privileges. The caller must run `SYNC_TABLE_PRIVILEGES` next, which sets those.
 */
export function adoptAccountsSql(accounts: DatabaseAccounts, hosts: AccountHosts): string[] {
  const statements = allAccounts(accounts, hosts, (grant) => {
    const isService = grant.user.startsWith(servicePrefix);
    if (!isService && !isDeclaredUser(grant.user)) return makeAccount(grant);
    const rights = isService
      ? [`${serviceReadPrivileges} ON ${grantedDatabase(accounts.database)}`]
      : grant.rights;
    return namesOf(grant).flatMap((name) => [
      `CREATE USER IF NOT EXISTS ${name} ${identified(grant)}`,
      `ALTER USER ${name} ${identified(grant)}`,
      ...rights.map((one) => `GRANT ${one} TO ${name}`),
    ]);
  });
  return [...statements, disconnectDeclaredExcept(declaredIn(accounts))];
}

function allAccounts(
  accounts: DatabaseAccounts,
  hosts: AccountHosts,
  make: (grant: AccountGrant) => string[],
): string[] {
  return [
    ...(accounts.members === undefined ? [] : memberStatements),
    `CREATE DATABASE IF NOT EXISTS ${quotedName(accounts.database)}`,
    ...dropUsers(unwanted(accounts, hosts)),
    ...grants(accounts, hosts).flatMap(make),
    // No other member may replicate from a server that has just started, until its agent has verified the data.
    ...(accounts.members?.replicas ?? []).map(
      ({ user }) => `ALTER USER ${accountNames(user, hosts).join(', ')} ACCOUNT LOCK`,
    ),
  ];
}

/**
 * Returns the statements that change a running server's accounts from `before` to `after`. They touch only what
 * differs, and no account loses its privileges in between. The administrator comes last, so its old password stays
 * valid and an interrupted change can be repeated.
 */
export function accountsChangeSql(
  before: DatabaseAccounts,
  after: DatabaseAccounts,
  hosts: AccountHosts = localHosts,
): string[] {
  const present = grants(before, hosts);
  const logins = new Map(present.map((grant) => [grant.user, identified(grant)]));
  const desired = grants(after, hosts).toReversed();
  const gone = present.filter(({ user }) => desired.every((grant) => grant.user !== user));
  const changes = desired.flatMap((grant) => {
    const login = logins.get(grant.user);
    if (login === identified(grant)) return [];
    if (login === undefined) return makeAccount(grant);
    return namesOf(grant).map((name) => `ALTER USER ${name} ${identified(grant)}`);
  });
  const drops = gone.flatMap((grant) => namesOf(grant).map((name) => `DROP USER IF EXISTS ${name}`));
  const passwordsOf = (one?: Account): string[] => (one ? [one.password, ...(one.also ?? [])] : []);
  const revoked = declaredIn(before).filter((one) => {
    const valid = passwordsOf(declaredIn(after).find(({ user }) => user === one.user));
    return passwordsOf(one).some((password) => !valid.includes(password));
  });
  const kept = declaredIn(after).filter(({ user }) => revoked.every((one) => one.user !== user));
  return [...drops, ...changes, ...(revoked.length === 0 ? [] : [disconnectDeclaredExcept(kept)])];
}

function declaredIn({ declared = [], limits = {} }: DatabaseAccounts): Account[] {
  return declared.filter(({ user }) => user in limits);
}

/** A connection outlives its account and its password. The handler ignores one that has just closed by itself. */
function disconnectDeclaredExcept(kept: readonly Account[]): string {
  const found = `SELECT ID FROM information_schema.PROCESSLIST WHERE USER RLIKE '${DECLARED_PATTERN}' AND USER NOT IN (${userList(kept)})`;
  return `BEGIN NOT ATOMIC DECLARE CONTINUE HANDLER FOR 1094 BEGIN END; FOR one IN (${found}) DO EXECUTE IMMEDIATE CONCAT('KILL ', one.ID); END FOR; END`;
}

function userList(accounts: readonly Account[]): string {
  return ["''", ...accounts.map(({ user }) => hexText(user))].join(', ');
}

/** Each member creates these objects locally, so they stay out of the binary log. */
const memberStatements = [
  'SET SESSION sql_log_bin = 0',
  'CREATE DATABASE IF NOT EXISTS holdfast_heartbeat',
  `CREATE TABLE IF NOT EXISTS ${HEARTBEAT_TABLE} (id BIGINT UNSIGNED AUTO_INCREMENT PRIMARY KEY) ENGINE = InnoDB`,
  TOLERATE_MEMORY_TABLES,
];

/** An account with its privileges. */
interface AccountGrant extends Account {
  /** It logs in only with the members' shared certificate. */
  readonly needsCertificate?: boolean;
  readonly limit?: AccountLimit | undefined;
  readonly rights: readonly string[];
  readonly options: string;
  readonly hosts: AccountHosts;
}

/** Lists all accounts with their privileges, starting with the administrator. */
function grants(accounts: DatabaseAccounts, hosts: AccountHosts): AccountGrant[] {
  const { database, admin, migrator, services, members, limits } = accounts;
  const account = (login: Account, rights: string, schemas = [database]): AccountGrant => ({
    ...login,
    limit: limits?.[login.user],
    rights: schemas.map((schema) => `${rights} ON ${grantedDatabase(schema)}`),
    options: '',
    hosts,
  });
  return [
    { ...admin, rights: ['ALL PRIVILEGES ON *.*'], options: ' WITH GRANT OPTION', hosts: localHosts },
    account(migrator, 'ALL PRIVILEGES', [database, DRILL_SCHEMA, ...Object.values(importSchemas(database))]),
    ...services.map((service) => account(service, servicePrivileges)),
    ...declaredIn(accounts).map((one) =>
      account(one, one.user.startsWith(DECLARED_PREFIXES.write) ? writerPrivileges : readerPrivileges),
    ),
    ...(members === undefined ? [] : memberGrants(members, hosts)),
  ];
}

function memberGrants({ replicas, heartbeat }: MemberAccounts, hosts: AccountHosts): AccountGrant[] {
  const rights = [`SELECT, INSERT, DELETE ON ${HEARTBEAT_TABLE}`];
  // MariaDB reserves one connection for CONNECTION ADMIN. A replica needs it, because clients that wait for a
  // semi-synchronous acknowledgement can take and hold all the others.
  const reads = ['REPLICATION SLAVE, CONNECTION ADMIN ON *.*'];
  return [
    ...replicas.map((login) => ({ ...login, rights: reads, options: '', hosts, needsCertificate: true })),
    { ...heartbeat, rights, options: '', hosts: localHosts },
  ];
}

/** CREATE OR REPLACE USER removes all earlier privileges in one atomic statement. */
function makeAccount(grant: AccountGrant): string[] {
  const { rights, options } = grant;
  return namesOf(grant).flatMap((name) => [
    `CREATE OR REPLACE USER ${name} ${identified(grant)}`,
    ...rights.map((one) => `GRANT ${one} TO ${name}${options}`),
  ]);
}

function identified({ password, also = [], needsCertificate, limit }: AccountGrant): string {
  const ways = [password, ...also].map((one) => `mysql_native_password USING '${passwordHash(one)}'`);
  const login = `IDENTIFIED VIA ${ways.join(' OR ')}`;
  const { connections = 0, timeLimit = 0 } = limit ?? {};
  const limits = `WITH MAX_USER_CONNECTIONS ${connections} MAX_STATEMENT_TIME ${timeLimit / 1_000}`;
  return `${login}${needsCertificate === true ? ' REQUIRE X509' : ''} ${limits}`;
}

function namesOf({ user, hosts }: AccountGrant): string[] {
  return accountNames(user, hosts);
}

/** Returns the quoted `user@host` name for each host. */
export function accountNames(user: string, hosts: AccountHosts): string[] {
  return hosts.map((host) => `${quotedName(user)}@${quotedName(host)}`);
}

/**
 * Returns a condition on `mysql.global_priv` that selects the accounts to drop. A socket-authenticated root has the
 * password `invalid`.
 */
function unwanted(accounts: DatabaseAccounts, hosts: AccountHosts): string {
  const elsewhere = grants(accounts, hosts).map(
    (grant) => `(User = ${hexText(grant.user)} AND Host NOT IN (${grant.hosts.map(hexText).join(', ')}))`,
  );
  const secret = "IFNULL(JSON_VALUE(Priv, '$.authentication_string'), '')";
  const isOld = `User RLIKE '^${servicePrefix}|${DECLARED_PATTERN}' AND User NOT IN (${userList([...accounts.services, ...declaredIn(accounts)])})`;
  const hasNoPassword = `User = '' OR (User = 'root' AND ${secret} IN ('', 'invalid'))`;
  return `${hasNoPassword} OR (${isOld}) OR ${elsewhere.join(' OR ')}`;
}

/** DROP USER accepts only literal names, so the statement is built on the server. */
function dropUsers(condition: string): string[] {
  return [
    'SET SESSION group_concat_max_len = 1048576',
    `SET @users = (SELECT GROUP_CONCAT(QUOTE(User), '@', QUOTE(Host) SEPARATOR ', ') FROM mysql.global_priv WHERE ${condition})`,
    "EXECUTE IMMEDIATE IFNULL(CONCAT('DROP USER ', @users), 'DO 0')",
  ];
}

/** Returns the hash that `mysql_native_password` stores: SHA-1 of the SHA-1, in upper-case hex. */
function passwordHash(password: string): string {
  const once = createHash('sha1').update(password).digest();
  return `*${createHash('sha1').update(once).digest('hex').toUpperCase()}`;
}

/** Quotes an identifier with backticks, which works in every sql_mode. */
export function quotedName(name: string): string {
  return `\`${name.replaceAll('`', '``')}\``;
}

/** Returns what follows ON in a GRANT on a whole database. */
export function grantedDatabase(name: string): string {
  return `${quotedName(grantPattern(name))}.*`;
}

/** Escapes a database name for GRANT, where `_` and `%` are wildcards. */
export function grantPattern(database: string): string {
  return database.replaceAll(/[\\_%]/g, '\\$&');
}

export function hexText(text: string): string {
  return `_utf8mb4 x'${Buffer.from(text).toString('hex')}'`;
}
