/**
 * The accounts as a mounted Secret holds them: a file each, whose name is the user and whose content, to
 * the last byte, is the password. Files with other names are not ours and are left alone.
 */
import { createHmac } from 'node:crypto';
import { readdir, readFile, realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { UserError } from '../../base/errors.ts';
import { readIfThere } from '../../base/files.ts';
import {
  adminUser,
  heartbeatUser,
  migratorUser,
  replicaUser,
  serviceUser,
  type Account,
  type DatabaseAccounts,
} from '../accounts.ts';
import { GROUP_CERTIFICATE } from '../galera/group-certificate.ts';

/** Before the name of a file: what is to take its place, and what did so until now. Both hold as well. */
export const NEXT = 'next.';
export const BEFORE = 'before.';

/** Passwords by user. */
export type AccountFiles = Readonly<Record<string, string>>;

/** The accounts of the database `database`. @throws UserError for one that is missing or has no password */
export function parseAccounts(database: string, files: AccountFiles): DatabaseAccounts {
  const users = accountNames(files);
  const empty = users.find((user) => files[user] === '');
  if (empty !== undefined) throw new UserError(`the account ${empty} has an empty password: give it one`);
  const account = (user: string): Account => {
    const password = files[user];
    if (password === undefined) throw new UserError(`the accounts lack one named ${user}: add its password`);
    return { user, password, ...othersOf(user, files) };
  };
  return {
    database,
    admin: account(adminUser),
    migrator: account(migratorUser),
    services: users.filter((user) => user.startsWith(serviceUser(''))).map(account),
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

function othersOf(user: string, files: AccountFiles): Pick<Account, 'also'> {
  const others = [NEXT, BEFORE].flatMap((prefix) => files[prefix + user] ?? []);
  const also = others.filter((password) => password !== files[user]);
  return also.length === 0 ? {} : { also };
}

/** The same accounts with the passwords that they have in the files now. */
export function renewed(accounts: DatabaseAccounts, files: AccountFiles): DatabaseAccounts {
  const now = (account: Account): Account => ({
    user: account.user,
    password: files[account.user] ?? account.password,
    ...othersOf(account.user, files),
  });
  const { admin, migrator, services } = accounts;
  return { ...accounts, admin: now(admin), migrator: now(migrator), services: services.map(now) };
}

/** The files that hold these accounts. */
export function filesOf({ admin, migrator, services, members }: DatabaseAccounts): AccountFiles {
  const others = members === undefined ? [] : [...members.replicas, members.heartbeat];
  const all = [admin, migrator, ...services, ...others];
  return Object.fromEntries(
    all.flatMap(({ user, password, also = [] }) => [
      [user, password],
      ...also.map((other, index) => [(index === 0 ? NEXT : BEFORE) + user, other]),
    ]),
  ) as AccountFiles;
}

/** Which of the files are accounts, sorted. */
export function accountNames(files: AccountFiles): string[] {
  const isAccount = (name: string): boolean =>
    [adminUser, migratorUser, heartbeatUser].includes(name) ||
    name.startsWith(serviceUser('')) ||
    name.startsWith(replicaUser(''));
  return Object.keys(files).filter(isAccount).sort();
}

/**
 * Tells two sets of accounts apart without telling a password: an HMAC-SHA256 in hex over names and
 * passwords, with the administrator's password as its key. Whoever has the Secret can compute it.
 */
export function accountsDigest(files: AccountFiles): string {
  const hmac = createHmac('sha256', files[adminUser] ?? '');
  const accounts = accountNames(files).map((user) => [
    user,
    files[user] ?? '',
    ...(othersOf(user, files).also ?? []).toSorted(),
  ]);
  return hmac.update(JSON.stringify(accounts)).digest('hex');
}

/**
 * Reads the folder. Kubernetes exchanges a Secret's files at once, by the link `..data`: reading behind it
 * gives the old ones or the new ones, or fails when they are exchanged meanwhile.
 */
export async function readAccountFiles(folder: string): Promise<AccountFiles> {
  const current = await realpath(join(folder, '..data')).catch(() => folder);
  const found = await readdir(current).catch((cause: unknown) => {
    throw new UserError(`the folder ${folder} with the accounts can't be read: mount the Secret there`, {
      cause,
    });
  });
  const accounts = accountNames(Object.fromEntries(found.map((name) => [name, ''])));
  const others = accounts.flatMap((name) => [NEXT + name, BEFORE + name]);
  const names = [...accounts, ...others.filter((name) => found.includes(name))];
  const read = async (name: string): Promise<[string, string]> => [
    name,
    await readFile(join(current, name), 'utf8'),
  ];
  return Object.fromEntries(await Promise.all(names.map(read)));
}

/**
 * By which several servers know each other; it lies beside their accounts. After it comes whatever else they trust while it is
 * being changed. Undefined in an installation that has none yet.
 */
export async function groupCertificate(folder: string): Promise<string | undefined> {
  const [own, ...others] = await Promise.all(
    ['', NEXT, BEFORE].map((prefix) => readIfThere(join(folder, prefix + GROUP_CERTIFICATE))),
  );
  return own && [own, ...others.map((other = '') => certificateIn(other))].join('');
}

/** Without its key. */
function certificateIn(pem: string): string {
  return /-----BEGIN CERTIFICATE-----[^]*/.exec(pem)?.[0] ?? '';
}
