/**
 * How the files with the accounts of a database, and with the certificate of its servers, get other values while all of them are
 * in use: first others hold as well, then they are given to whoever asks, then those from before end. Whatever somebody may
 * still use holds at any moment, so a change can be broken off anywhere and gone on with. Pure but for the new values.
 */
import { randomBytes } from 'node:crypto';
import { PASSWORD_BYTES } from '../accounts.ts';
import { GROUP_CERTIFICATE, makeGroupCertificate } from '../galera/group-certificate.ts';
import { accountNames, BEFORE, NEXT, type AccountFiles } from './account-files.ts';

/** To be written one after the other; null: removed. */
export type FileChanges = Readonly<Record<string, string | null>>;

/** Servers of a Galera cluster read only once whom they trust. */
export function keepsCertificate(topology: string | undefined): boolean {
  return topology === 'galera';
}

/** Those that are to come, unless a change is under way already. */
export function makeNext(files: AccountFiles): FileChanges {
  const isUnderWay = Object.keys(files).some((name) => name.startsWith(NEXT) || name.startsWith(BEFORE));
  const names = isUnderWay ? [] : changing(files);
  return Object.fromEntries(names.map((name) => [NEXT + name, newValue(name)]));
}

/** From now on they are given to whoever asks. */
export function useNext(files: AccountFiles): FileChanges {
  const changes = changing(files).flatMap((name): [string, string | null][] => {
    const [now, next] = [files[name], files[NEXT + name]];
    if (now === undefined || next === undefined) return [];
    // Broken off before: what it had then is kept already.
    const kept: [string, string][] = now === next ? [] : [[BEFORE + name, now]];
    return [...kept, [name, next], [NEXT + name, null]];
  });
  return Object.fromEntries(changes);
}

/** Those from before hold no more. */
export function endBefore(files: AccountFiles): FileChanges {
  const names = Object.keys(files).filter((name) => name.startsWith(BEFORE));
  return Object.fromEntries(names.map((name) => [name, null]));
}

function changing(files: AccountFiles): string[] {
  return [...accountNames(files), ...(GROUP_CERTIFICATE in files ? [GROUP_CERTIFICATE] : [])];
}

function newValue(name: string): string {
  return name === GROUP_CERTIFICATE
    ? makeGroupCertificate()
    : randomBytes(PASSWORD_BYTES).toString('base64url');
}
