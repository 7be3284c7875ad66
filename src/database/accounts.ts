/**
 * Who may log in to a server that Holdfast runs, as SQL for its `init_file`: the server carries it out at
 * each start, before it answers anybody. Running it again changes nothing but what was asked for anew
 * (a password, a service more or less). Passwords appear only as the hash that MariaDB stores.
 * The server reads one statement a line and stops at the first that fails.
 */

import { createHash } from 'node:crypto';
import { TOLERATE_MEMORY_TABLES } from './tables/memory-tables.ts';

/** A login with its password in clear text. */
export interface Account {
  readonly user: string;
  readonly password: string;
  /** Others that hold as well, while the password is being changed. */
  readonly also?: readonly string[];
}

/** An account whose password may change at any time. */
export function current(account: () => Account): Account {
  return {
    get user() {
      return account().user;
    },
    get password() {
      return account().password;
    },
  };
}

export interface DatabaseAccounts {
  /** The application's database, created when it is missing. */
  readonly database: string;
  /** May do everything; for Holdfast itself. */
  readonly admin: Account;
  /** May do everything within the application's database, but not pass its rights on. */
  readonly migrator: Account;
  /** One for each service: may read and change rows and call routines, not change the schema. See also table-rights.ts. */
  readonly services: readonly Account[];
  /** Of a database with several servers, by which its members know each other. */
  readonly members?: MemberAccounts;
}

/** It may only log in with the certificate that the members share, unless its member has none. */
export interface ReplicaAccount extends Account {
  readonly hasCertificate?: boolean;
}

export interface MemberAccounts {
  /** One for each member: may read the writes of another one. */
  readonly replicas: readonly ReplicaAccount[];
  /** May write rows that mean nothing, in a database of their own. */
  readonly heartbeat: Account;
}

/** The name of the administrator's account. */
export const adminUser = 'holdfast';

/** The name of the migrator's account. */
export const migratorUser = 'holdfast-migrator';

/** The name of a member's account. */
export function replicaUser(member: string): string {
  return `holdfast-replica-${member}`;
}

export const heartbeatUser = 'holdfast-heartbeat';

/** Where the rows of the heartbeat are, in a database of their own. */
export const HEARTBEAT_TABLE = 'holdfast_heartbeat.beat';

/** Accounts with this prefix are Holdfast's own: one that is no longer wanted is removed. */
const servicePrefix = 'holdfast-service-';

/** The name of a service's account. */
export function serviceUser(service: string): string {
  return `${servicePrefix}${service}`;
}

/** The service whose account it is, or the account itself. */
export function serviceOf(user: string): string {
  return user.startsWith(servicePrefix) ? user.slice(servicePrefix.length) : user;
}

/** From where the migrator and the services may log in, as MariaDB writes hosts. The administrator is at the server itself. */
export type AccountHosts = readonly string[];

/** How much randomness a password has that Holdfast makes. */
export const PASSWORD_BYTES = 24;

/** Drills make it for what they write, and remove it. */
export const DRILL_SCHEMA = 'holdfast_drill';

/** `localhost` is what a client on the Unix socket comes from, 127.0.0.1 one over TCP. */
export const ownMachine: AccountHosts = ['127.0.0.1', 'localhost'];

/** The Unix socket, and any address. */
export const anywhere: AccountHosts = ['localhost', '%'];

/** Granted on the whole database. Where a ledger has its tables, table-rights.ts narrows the writes to the other tables. */
const serviceRights = 'SELECT, INSERT, UPDATE, DELETE, EXECUTE, CREATE TEMPORARY TABLES';
const serviceReads = 'SELECT, EXECUTE, CREATE TEMPORARY TABLES';

/**
 * SQL, one statement a line. Accounts without a password that the installation made (anonymous ones, root
 * by its name in the system) are removed, as are accounts of services that are not in `services`, and
 * Holdfast's own for other hosts than theirs.
 */
export function accountsSql(accounts: DatabaseAccounts, hosts: AccountHosts = ownMachine): string {
  return allAccounts(accounts, hosts, makeAccount)
    .map((statement) => `${statement};\n`)
    .join('');
}

/**
 * Does the same on a running server whose accounts are not known. Services are connected to it, so their accounts keep the
 * privileges to write that they have. `FOLLOW_TABLES` must come next, and sets those.
 */
export function adoptAccountsSql(accounts: DatabaseAccounts, hosts: AccountHosts): string[] {
  return allAccounts(accounts, hosts, (grant) => {
    if (!grant.user.startsWith(servicePrefix)) return makeAccount(grant);
    return namesOf(grant).flatMap((name) => [
      `CREATE USER IF NOT EXISTS ${name} ${identified(grant)}`,
      `ALTER USER ${name} ${identified(grant)}`,
      `GRANT ${serviceReads} ON ${grantedDatabase(accounts.database)} TO ${name}`,
    ]);
  });
}

function allAccounts(
  accounts: DatabaseAccounts,
  hosts: AccountHosts,
  make: (grant: Grant) => string[],
): string[] {
  return [
    ...(accounts.members === undefined ? [] : memberStatements),
    `CREATE DATABASE IF NOT EXISTS ${quotedName(accounts.database)}`,
    ...dropUsers(unwanted(accounts, hosts)),
    ...grants(accounts, hosts).flatMap(make),
    // No other member may read from a server that has just started, until its agent has proven the data.
    ...(accounts.members?.replicas ?? []).map(
      ({ user }) => `ALTER USER ${accountNames(user, hosts).join(', ')} ACCOUNT LOCK`,
    ),
  ];
}

/**
 * Statements that bring a running server from the accounts `before` to `after`. Only what differs is
 * touched, and an account never lacks its rights in between. The administrator comes last: until then its
 * old password goes on, so a change that was broken off can be repeated.
 */
export function accountsChangeSql(
  before: DatabaseAccounts,
  after: DatabaseAccounts,
  hosts: AccountHosts = ownMachine,
): string[] {
  const present = grants(before, hosts);
  const logins = new Map(present.map((grant) => [grant.user, identified(grant)]));
  const wanted = grants(after, hosts).toReversed();
  const gone = present.filter(({ user }) => wanted.every((grant) => grant.user !== user));
  const changes = wanted.flatMap((grant) => {
    const login = logins.get(grant.user);
    if (login === identified(grant)) return [];
    if (login === undefined) return makeAccount(grant);
    return namesOf(grant).map((name) => `ALTER USER ${name} ${identified(grant)}`);
  });
  const drops = gone.flatMap((grant) => namesOf(grant).map((name) => `DROP USER IF EXISTS ${name}`));
  return [...drops, ...changes];
}

/** Each member has its own of what is made here, so nothing of it is sent to the others. */
const memberStatements = [
  'SET SESSION sql_log_bin = 0',
  'CREATE DATABASE IF NOT EXISTS holdfast_heartbeat',
  `CREATE TABLE IF NOT EXISTS ${HEARTBEAT_TABLE} (id BIGINT UNSIGNED AUTO_INCREMENT PRIMARY KEY) ENGINE = InnoDB`,
  TOLERATE_MEMORY_TABLES,
];

/** An account with what it may do. */
interface Grant extends ReplicaAccount {
  readonly rights: readonly string[];
  readonly options: string;
  readonly hosts: AccountHosts;
}

/** The administrator first. */
function grants(
  { database, admin, migrator, services, members }: DatabaseAccounts,
  hosts: AccountHosts,
): Grant[] {
  const account = (login: Account, rights: string, schemas = [database]): Grant => ({
    ...login,
    rights: schemas.map((schema) => `${rights} ON ${grantedDatabase(schema)}`),
    options: '',
    hosts,
  });
  return [
    { ...admin, rights: ['ALL PRIVILEGES ON *.*'], options: ' WITH GRANT OPTION', hosts: ownMachine },
    account(migrator, 'ALL PRIVILEGES', [database, DRILL_SCHEMA]),
    ...services.map((service) => account(service, serviceRights)),
    ...(members === undefined ? [] : memberGrants(members, hosts)),
  ];
}

function memberGrants({ replicas, heartbeat }: MemberAccounts, hosts: AccountHosts): Grant[] {
  const rights = [`SELECT, INSERT, DELETE ON ${HEARTBEAT_TABLE}`];
  // MariaDB keeps one connection for administrators. Clients whose writes wait for a replica take all others, and keep them.
  const reads = ['REPLICATION SLAVE, CONNECTION ADMIN ON *.*'];
  return [
    ...replicas.map((login) => ({ ...login, rights: reads, options: '', hosts })),
    { ...heartbeat, rights, options: '', hosts: ownMachine },
  ];
}

/** Making the account anew takes away whatever it had before, in one atomic statement. */
function makeAccount(grant: Grant): string[] {
  const { rights, options } = grant;
  return namesOf(grant).flatMap((name) => [
    `CREATE OR REPLACE USER ${name} ${identified(grant)}`,
    ...rights.map((one) => `GRANT ${one} TO ${name}${options}`),
  ]);
}

function identified({ password, also = [], hasCertificate }: Grant): string {
  const ways = [password, ...also].map((one) => `mysql_native_password USING '${passwordHash(one)}'`);
  const login = `IDENTIFIED VIA ${ways.join(' OR ')}`;
  return hasCertificate === undefined ? login : `${login} REQUIRE ${hasCertificate ? 'X509' : 'NONE'}`;
}

function namesOf({ user, hosts }: Grant): string[] {
  return accountNames(user, hosts);
}

/** The account's name for each host that it may come from, as SQL. */
export function accountNames(user: string, hosts: AccountHosts): string[] {
  return hosts.map((host) => `${quotedName(user)}@${quotedName(host)}`);
}

/** A condition on `mysql.global_priv`; `invalid` is the password of a root that logs in by its system name. */
function unwanted(accounts: DatabaseAccounts, hosts: AccountHosts): string {
  const services = accounts.services.map(({ user }) => `, ${hexText(user)}`).join('');
  const elsewhere = grants(accounts, hosts).map(
    (grant) => `(User = ${hexText(grant.user)} AND Host NOT IN (${grant.hosts.map(hexText).join(', ')}))`,
  );
  const secret = "IFNULL(JSON_VALUE(Priv, '$.authentication_string'), '')";
  const isOld = `LEFT(User, ${servicePrefix.length}) = '${servicePrefix}' AND User NOT IN (''${services})`;
  const hasNoPassword = `User = '' OR (User = 'root' AND ${secret} IN ('', 'invalid'))`;
  return `${hasNoPassword} OR (${isOld}) OR ${elsewhere.join(' OR ')}`;
}

/** DROP USER takes names only, so the statement is put together on the server. */
function dropUsers(condition: string): string[] {
  return [
    'SET SESSION group_concat_max_len = 1048576',
    `SET @users = (SELECT GROUP_CONCAT(QUOTE(User), '@', QUOTE(Host) SEPARATOR ', ') FROM mysql.global_priv WHERE ${condition})`,
    "EXECUTE IMMEDIATE IFNULL(CONCAT('DROP USER ', @users), 'DO 0')",
  ];
}

/** What `mysql_native_password` stores: SHA-1 of the SHA-1, in upper case hex. */
function passwordHash(password: string): string {
  const once = createHash('sha1').update(password).digest();
  return `*${createHash('sha1').update(once).digest('hex').toUpperCase()}`;
}

/** A name is quoted the same way in every sql_mode. */
export function quotedName(name: string): string {
  return `\`${name.replaceAll('`', '``')}\``;
}

function grantedDatabase(name: string): string {
  return `${quotedName(grantPattern(name))}.*`;
}

/** In GRANT a database's name is a pattern, in which `_` and `%` stand for other characters. */
export function grantPattern(database: string): string {
  return database.replaceAll(/[\\_%]/g, '\\$&');
}

export function hexText(text: string): string {
  return `_utf8mb4 x'${Buffer.from(text).toString('hex')}'`;
}
