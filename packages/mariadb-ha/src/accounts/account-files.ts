/**
 * Reads the accounts from a mounted Secret. Each file is named after a user, and its exact content is the password.
 * Files with other names are ignored.
 */
import { createHmac } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { OperationError, UserError } from '@holdfast/base';
import { isTemporaryFile } from '@holdfast/base/files';
import {
  adminUser,
  isDeclaredUser,
  isMigratorUser,
  migratorUser,
  serviceUser,
  type Account,
} from '@holdfast/mariadb/accounts';
import { GROUP_CERTIFICATE, heartbeatUser, replicaUser, type DatabaseAccounts } from './database-accounts.ts';
import { readSmallFile } from '../settings/small-file.ts';

/** File name prefixes for the next and the previous value during a rotation. Both values are valid too. */
export const NEXT_PREFIX = 'next.';
export const PREVIOUS_PREFIX = 'before.';

/** Passwords by user. */
export type AccountFiles = Readonly<Record<string, string>>;

/**
 * Builds the accounts of `database` from the files.
 * @throws UserError if an account is missing or has an empty password
 */
export function parseAccounts(database: string, files: AccountFiles): DatabaseAccounts {
  const users = accountFileNames(files);
  const empty = users.find((user) => files[user] === '');
  if (empty !== undefined) throw new UserError(`the account ${empty} has an empty password: give it one`);
  const account = (user: string): Account => {
    const password = files[user];
    if (password === undefined) throw new UserError(`the account ${user} is missing: add its password`);
    return { user, password, ...rotatingPasswords(user, files) };
  };
  return {
    database,
    admin: account(adminUser),
    migrator: account(migratorUser),
    ...(users.some(isOtherMigrator) && { otherMigrators: users.filter(isOtherMigrator).map(account) }),
    services: users.filter((user) => user.startsWith(serviceUser(''))).map(account),
    ...(users.some(isDeclaredUser) && { declared: users.filter(isDeclaredUser).map(account) }),
    ...(files[heartbeatUser] === undefined
      ? {}
      : {
          members: {
            replicas: users.filter((user) => user.startsWith(replicaUser(''))).map(account),
            heartbeat: account(heartbeatUser),
          },
        }),
  };
}

function isOtherMigrator(user: string): boolean {
  return isMigratorUser(user) && user !== migratorUser;
}

function rotatingPasswords(user: string, files: AccountFiles): Pick<Account, 'also'> {
  const others = [NEXT_PREFIX, PREVIOUS_PREFIX].flatMap((prefix) => files[prefix + user] ?? []);
  const also = others.filter((password) => password !== files[user]);
  return also.length === 0 ? {} : { also };
}

/** Returns the same accounts with their current passwords, and the declared ones and the other migrators, from the files. */
export function withCurrentPasswords(accounts: DatabaseAccounts, files: AccountFiles): DatabaseAccounts {
  const now = (account: Account): Account => ({
    user: account.user,
    password: files[account.user] ?? account.password,
    ...rotatingPasswords(account.user, files),
  });
  const { admin, migrator, services } = accounts;
  const found = (isOfKind: (user: string) => boolean): Account[] =>
    accountFileNames(files)
      .filter(isOfKind)
      .map((user) => now({ user, password: '' }));
  const declared = found(isDeclaredUser);
  const otherMigrators = found(isOtherMigrator);
  return {
    ...accounts,
    admin: now(admin),
    migrator: now(migrator),
    services: services.map(now),
    ...(declared.length > 0 && { declared }),
    ...(otherMigrators.length > 0 && { otherMigrators }),
  };
}

/** Returns the files that would hold these accounts. */
export function filesOf({
  admin,
  migrator,
  otherMigrators = [],
  services,
  declared = [],
  members,
}: DatabaseAccounts): AccountFiles {
  const others = members === undefined ? [] : [...members.replicas, members.heartbeat];
  const all = [admin, migrator, ...otherMigrators, ...services, ...declared, ...others];
  return Object.fromEntries(
    all.flatMap(({ user, password, also = [] }) => [
      [user, password],
      ...also.map((other, index) => [(index === 0 ? NEXT_PREFIX : PREVIOUS_PREFIX) + user, other]),
    ]),
  ) as AccountFiles;
}

/** Returns the sorted names of the files that are accounts. */
export function accountFileNames(files: AccountFiles): string[] {
  const isAccount = (name: string): boolean =>
    [adminUser, heartbeatUser].includes(name) ||
    isMigratorUser(name) ||
    name.startsWith(serviceUser('')) ||
    isDeclaredUser(name) ||
    name.startsWith(replicaUser(''));
  return Object.keys(files)
    .filter((name) => isAccount(name) && !isTemporaryFile(name))
    .sort();
}

/**
 * Identifies a set of accounts without revealing a password. It is a hex HMAC-SHA256 of the names and passwords, keyed
 * with the administrator's password, so anyone who can read the Secret can compute it.
 */
export function accountsDigest(files: AccountFiles): string {
  const hmac = createHmac('sha256', files[adminUser] ?? '');
  const accounts = accountFileNames(files).map((user) => [
    user,
    files[user] ?? '',
    ...(rotatingPasswords(user, files).also ?? []).toSorted(),
  ]);
  return hmac.update(JSON.stringify(accounts)).digest('hex');
}

/**
 * Reads the account files. Kubernetes swaps a Secret's files atomically through the `..data` link, so reading through
 * that link returns either all old or all new files, or fails if the swap happens meanwhile.
 */
export function readAccountFiles(folder: string): AccountFiles {
  const { current, found } = listAccountFolder(folder);
  const accounts = accountFileNames(Object.fromEntries(found.map((name) => [name, ''])));
  const others = accounts.flatMap((name) => [NEXT_PREFIX + name, PREVIOUS_PREFIX + name]);
  const names = [...accounts, ...others.filter((name) => found.includes(name))];
  return Object.fromEntries(names.map((name) => [name, readFileSync(join(current, name), 'utf8')]));
}

/** The calls are synchronous for the reason that small-file.ts gives. */
function listAccountFolder(folder: string): { readonly current: string; readonly found: string[] } {
  try {
    const link = join(folder, '..data');
    const current = existsSync(link) ? realpathSync.native(link) : folder;
    return { current, found: readdirSync(current) };
  } catch (cause) {
    throw new UserError(`the folder ${folder} with the accounts can't be read: mount the Secret there`, {
      cause,
    });
  }
}

/**
 * Reads the members' shared key and certificate, which is mounted beside the accounts. During a rotation the other
 * trusted certificates are appended. Returns undefined if the installation has no certificate yet.
 */
export async function groupCertificate(folder: string): Promise<string | undefined> {
  const [own, ...others] = ['', NEXT_PREFIX, PREVIOUS_PREFIX].map((prefix) =>
    readSmallFile(join(folder, prefix + GROUP_CERTIFICATE)),
  );
  return own && [own, ...others.map((other = '') => certificateIn(other))].join('');
}

/** Like `groupCertificate`, for a member, which cannot work without it. */
export async function memberCertificate(folder: string): Promise<string> {
  const certificate = await groupCertificate(folder);
  if (certificate === undefined)
    throw new OperationError(`the members' certificate ${join(folder, GROUP_CERTIFICATE)} is missing`);
  return certificate;
}

/** Returns the certificate from a PEM file, without the private key. */
function certificateIn(pem: string): string {
  return /-----BEGIN CERTIFICATE-----[^]*/.exec(pem)?.[0] ?? '';
}
