/**
 * Generates the SQL that creates the accounts of a server that Holdfast runs. The server runs it as its `init_file` at
 * each start, before it accepts clients. The SQL is idempotent, and passwords appear only as the hash that MariaDB
 * stores. The server reads one statement per line and stops at the first that fails.
 */

import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import {
  DECLARED_PREFIXES,
  DRILL_SCHEMA,
  grantedDatabase,
  grantPattern,
  importSchemas,
  migratorUser,
  serviceUser,
  SPREAD_PREFIX,
  spreadUser,
  withoutSpread,
  type Account,
} from '@holdfast/mariadb/accounts';
import { hexText, quotedName } from '@holdfast/mariadb/sql';
import { TOLERATE_MEMORY_TABLES } from '../tables/memory-tables.ts';
import {
  localHosts,
  type AccountHosts,
  type AccountLimit,
  type DatabaseAccounts,
  type MemberAccounts,
} from './database-accounts.ts';
import { HEARTBEAT_TABLE } from '../replication/heartbeat-table.ts';

const DECLARED_PATTERN = `^(${Object.values(DECLARED_PREFIXES).join('|')})`;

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
    if (grant.schemas === undefined) return makeAccount(grant);
    return [
      ...namesOf(grant).flatMap((name) => [
        `CREATE USER IF NOT EXISTS ${name} ${identified(grant)}`,
        `ALTER USER ${name} ${identified(grant)}`,
      ]),
      ...changeSchemas(grant),
    ];
  });
  return [...statements, disconnectDeclaredExcept(declaredIn(accounts))];
}

/**
 * Gives an existing account its databases, and takes away any others. It grants a service no writes, which are left to
 * `SYNC_TABLE_PRIVILEGES`. That also reloads the privileges.
 */
function changeSchemas(grant: AccountGrant): string[] {
  const { user, schemas = [] } = grant;
  const privileges = user.startsWith(serviceUser(''))
    ? schemas.map((schema) => `${serviceReadPrivileges} ON ${grantedDatabase(schema)}`)
    : grant.privileges;
  const kept = ["''", ...schemas.map((schema) => hexText(grantPattern(schema)))];
  return [
    ...namesOf(grant).flatMap((name) => privileges.map((one) => `GRANT ${one} TO ${name}`)),
    `DELETE FROM mysql.db WHERE User = ${hexText(user)} AND Db NOT IN (${kept.join(', ')})`,
  ];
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
  const byUser = new Map(present.map((grant) => [grant.user, grant]));
  const desired = grants(after, hosts).toReversed();
  const gone = present.filter(({ user }) => desired.every((grant) => grant.user !== user));
  const changes = desired.flatMap((grant) => {
    const old = byUser.get(grant.user);
    if (old === undefined) return makeAccount(grant);
    const hasNewLogin = identified(old) !== identified(grant);
    return [
      ...(isDeepStrictEqual(old.schemas, grant.schemas) ? [] : changeSchemas(grant)),
      ...(hasNewLogin ? namesOf(grant).map((name) => `ALTER USER ${name} ${identified(grant)}`) : []),
    ];
  });
  const drops = gone.flatMap((grant) => namesOf(grant).map((name) => `DROP USER IF EXISTS ${name}`));
  const passwordsOf = (one?: Account): string[] => (one ? [one.password, ...(one.also ?? [])] : []);
  const revoked = declaredIn(before).filter((one) => {
    const valid = passwordsOf(declaredIn(after).find(({ user }) => user === one.user));
    const hasLostDatabase = reachedBy(one, before).some((name) => !reachedBy(one, after).includes(name));
    return hasLostDatabase || passwordsOf(one).some((password) => !valid.includes(password));
  });
  const kept = declaredIn(after).filter(({ user }) => revoked.every((one) => one.user !== user));
  return [...drops, ...changes, ...(revoked.length === 0 ? [] : [disconnectDeclaredExcept(kept)])];
}

function declaredIn({ declared = [], limits = {} }: DatabaseAccounts): Account[] {
  return declared.filter(({ user }) => user in limits);
}

/** Returns the migrators that a server has, beginning with the main database's. */
export function migratorsIn({ migrator, otherMigrators = [], access }: DatabaseAccounts): Account[] {
  return [migrator, ...otherMigrators.filter(({ user }) => access?.byUser[user] !== undefined)];
}

/** Returns the accounts with which the SQL proxy spreads reads. */
function spreadIn(accounts: DatabaseAccounts): Account[] {
  const { services, limits = {} } = accounts;
  return [...migratorsIn(accounts), ...services]
    .map((one) => ({ ...one, user: spreadUser(one.user) }))
    .filter(({ user }) => user in limits);
}

function reachedBy({ user }: Account, { database, access }: DatabaseAccounts): readonly string[] {
  return access === undefined ? [database] : (access.byUser[withoutSpread(user)] ?? []);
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
  readonly privileges: readonly string[];
  /** The databases that the privileges are on. It is unset for the accounts that only Holdfast's servers use. */
  readonly schemas?: readonly string[];
  readonly options: string;
  readonly hosts: AccountHosts;
}

/** Lists all accounts with their privileges, starting with the administrator. */
function grants(accounts: DatabaseAccounts, hosts: AccountHosts): AccountGrant[] {
  const { admin, services, members, limits } = accounts;
  const account = (
    login: Account,
    privileges: string,
    schemas = reachedBy(login, accounts),
  ): AccountGrant => ({
    schemas,
    ...login,
    limit: limits?.[login.user],
    privileges: schemas.map((schema) => `${privileges} ON ${grantedDatabase(schema)}`),
    options: '',
    hosts,
  });
  return [
    { ...admin, privileges: ['ALL PRIVILEGES ON *.*'], options: ' WITH GRANT OPTION', hosts: localHosts },
    ...migratorsIn(accounts).map((one) => account(one, 'ALL PRIVILEGES', migratorSchemas(one, accounts))),
    ...services.map((service) => account(service, servicePrivileges)),
    ...spreadIn(accounts).map((one) => account(one, readerPrivileges)),
    ...declaredIn(accounts).map((one) =>
      account(one, one.user.startsWith(DECLARED_PREFIXES.write) ? writerPrivileges : readerPrivileges),
    ),
    ...(members === undefined ? [] : memberGrants(members, hosts)),
  ];
}

function migratorSchemas(migrator: Account, accounts: DatabaseAccounts): string[] {
  const [own = accounts.database, ...others] = reachedBy(migrator, accounts);
  const forDrills = migrator.user === migratorUser ? [DRILL_SCHEMA] : [];
  return [own, ...others, ...forDrills, ...Object.values(importSchemas(own))];
}

function memberGrants({ replicas, heartbeat }: MemberAccounts, hosts: AccountHosts): AccountGrant[] {
  const privileges = [`SELECT, INSERT, DELETE ON ${HEARTBEAT_TABLE}`];
  // MariaDB reserves one connection for CONNECTION ADMIN. A replica needs it, because clients that wait for a
  // semi-synchronous acknowledgement can take and hold all the others.
  const reads = ['REPLICATION SLAVE, CONNECTION ADMIN ON *.*'];
  return [
    ...replicas.map((login) => ({ ...login, privileges: reads, options: '', hosts, needsCertificate: true })),
    { ...heartbeat, privileges, options: '', hosts: localHosts },
  ];
}

/** CREATE OR REPLACE USER removes all earlier privileges in one atomic statement. */
function makeAccount(grant: AccountGrant): string[] {
  const { privileges, options } = grant;
  return namesOf(grant).flatMap((name) => [
    `CREATE OR REPLACE USER ${name} ${identified(grant)}`,
    ...privileges.map((one) => `GRANT ${one} TO ${name}${options}`),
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
  const kept = [
    ...accounts.services,
    ...declaredIn(accounts),
    ...migratorsIn(accounts),
    ...spreadIn(accounts),
  ];
  const isOld = `User RLIKE '^${serviceUser('')}|^${migratorUser}-|^${SPREAD_PREFIX}|${DECLARED_PATTERN}' AND User NOT IN (${userList(kept)})`;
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
