/** The accounts that a managed server has. Pure. */
import type { Account } from '@holdfast/mariadb/accounts';
import type { DatabaseAccess } from '@holdfast/mariadb/options';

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
  /** The main database, created when it is missing. */
  readonly database: string;
  /** The account that Holdfast itself uses. It has all privileges. */
  readonly admin: Account;
  /** Has all privileges on the main database and on the schemas of drills and imports, without GRANT OPTION. */
  readonly migrator: Account;
  /** The same for each additional database. A server has only those that `access` names. */
  readonly otherMigrators?: readonly Account[];
  /** From the published settings, like `limits`. */
  readonly access?: DatabaseAccess;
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

/** Returns the names of the databases that the file has, beginning with the main one. */
export function databasesOf({ database, access }: DatabaseAccounts): string[] {
  return [database, ...(access?.additional ?? [])];
}

/** Returns the accounts with which services may log in. */
export function applicationAccounts({
  migrator,
  otherMigrators = [],
  services,
}: DatabaseAccounts): Account[] {
  return [migrator, ...otherMigrators, ...services];
}

export interface MemberAccounts {
  /** One account per member, with which it replicates from the others. */
  readonly replicas: readonly Account[];
  /** Writes heartbeat rows, which have a database of their own. */
  readonly heartbeat: Account;
}

/** Returns the name of a member's replication account. */
export function replicaUser(member: string): string {
  return `holdfast-replica-${member}`;
}

export const heartbeatUser = 'holdfast-heartbeat';

/** The MariaDB host patterns from which the migrator and the services may log in. The administrator is always local. */
export type AccountHosts = readonly string[];

/** MariaDB sees a client on the Unix socket as `localhost`, and a local TCP client as 127.0.0.1. */
export const localHosts: AccountHosts = ['127.0.0.1', 'localhost'];

/** The Unix socket, and any address. */
export const anyHost: AccountHosts = ['localhost', '%'];

/** The number of random bytes in a generated password. */
export const PASSWORD_BYTES = 24;

/** The name of the file with the key and the certificate, which is stored beside the accounts. */
export const GROUP_CERTIFICATE = 'group.pem';
