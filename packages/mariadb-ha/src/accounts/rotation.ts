/**
 * Rotates a database's passwords and certificate while they are in use. First the new values become valid, then clients
 * are given them, and finally the old values are revoked. Every value that may still be in use is valid at all times,
 * so a rotation can be interrupted anywhere and resumed. Pure, except for generating the new values.
 */
import { randomBytes } from 'node:crypto';
import { adminUser, makeGroupCertificate } from '@holdfast/mariadb/accounts';
import { accountFileNames, PREVIOUS_PREFIX, NEXT_PREFIX, type AccountFiles } from './account-files.ts';
import { GROUP_CERTIFICATE, PASSWORD_BYTES } from './database-accounts.ts';

/** File contents to write in this order. Null removes the file. */
export type FileChanges = Readonly<Record<string, string | null>>;

/** Galera servers load their trusted certificates only once, so their certificate is not rotated. */
export function keepsCertificate(topology: string | undefined): boolean {
  return topology === 'galera';
}

/** Step 1: generates the new values that are missing, unless a later step has begun. */
export function generateNextValues(files: AccountFiles): FileChanges {
  if (replaced(files).length > 0) return {};
  const names = changing(files).filter((name) => files[NEXT_PREFIX + name] === undefined);
  return Object.fromEntries(adminLast(names).map((name) => [NEXT_PREFIX + name, newValue(name)]));
}

/** Step 2: makes the new values the ones that clients are given. */
export function activateNextValues(files: AccountFiles): FileChanges {
  const changes = changing(files).flatMap((name): [string, string | null][] => {
    const now = files[name];
    const next = files[NEXT_PREFIX + name];
    if (now === undefined || next === undefined) return [];
    // If this step was interrupted, the old value has already been saved.
    const kept: [string, string][] = now === next ? [] : [[PREVIOUS_PREFIX + name, now]];
    return [...kept, [name, next], [NEXT_PREFIX + name, null]];
  });
  return Object.fromEntries(changes);
}

/** Step 3: revokes the old values. */
export function revokeOldValues(files: AccountFiles): FileChanges {
  return Object.fromEntries(adminLast(replaced(files)).map((name) => [PREVIOUS_PREFIX + name, null]));
}

/** Replaces one password in a single step, along with those of an interrupted rotation. */
export function replaceValue(name: string): FileChanges {
  return { [NEXT_PREFIX + name]: null, [PREVIOUS_PREFIX + name]: null, [name]: newValue(name) };
}

/**
 * On a machine the files change one by one, and an agent may read them in between. The administrator's password tells
 * whether a server has applied the whole step, so it changes last.
 */
function adminLast(names: readonly string[]): string[] {
  return names.toSorted((one, other) => Number(one === adminUser) - Number(other === adminUser));
}

/** Returns the names whose old value is still valid. */
function replaced(files: AccountFiles): string[] {
  return Object.keys(files)
    .filter((name) => name.startsWith(PREVIOUS_PREFIX))
    .map((name) => name.slice(PREVIOUS_PREFIX.length));
}

function changing(files: AccountFiles): string[] {
  return [...accountFileNames(files), ...(GROUP_CERTIFICATE in files ? [GROUP_CERTIFICATE] : [])];
}

function newValue(name: string): string {
  return name === GROUP_CERTIFICATE
    ? makeGroupCertificate()
    : randomBytes(PASSWORD_BYTES).toString('base64url');
}
