/** Creates, moves and removes restored files, with or without root's privileges. */
import { chmodSync, lstatSync, readdirSync, renameSync } from 'node:fs';
import {
  chmod,
  lchown,
  lstat,
  lutimes,
  mkdir,
  open,
  readdir,
  rm,
  rmdir,
  symlink,
  writeFile,
} from 'node:fs/promises';
import { errorCode } from '@holdfast/base';
import { isReserved, type FileEntry } from './file-entry.ts';
import { bytePath } from './read-folder.ts';

const OWNER_MAY_ALL = 0o700;
const SET_ID = 0o6000;

export async function createEntry(
  file: Buffer,
  entry: FileEntry,
  content: AsyncIterable<Uint8Array> | undefined,
): Promise<void> {
  if (entry.kind === 'folder') return mkdir(file, { mode: OWNER_MAY_ALL });
  // It may be a hard link to a live file, which must not be written through.
  await rm(file, { force: true });
  if (entry.kind === 'link') await symlink(Buffer.from(entry.target ?? '', 'latin1'), file);
  else await writeFile(file, content ?? '', { flag: 'wx', mode: 0o600, flush: true });
  await setAttributes(file, entry);
}

export async function finishFolder(folder: Buffer, entry: FileEntry): Promise<void> {
  await using handle = await open(folder);
  await setAttributes(folder, entry);
  await handle.sync();
}

/** A program that could not be given to its owner must not run with the privileges of another one. */
async function setAttributes(file: Buffer, { kind, uid, gid, mode, modified }: FileEntry): Promise<void> {
  const isOwned = await isPermitted(lchown(file, uid, gid));
  if (kind !== 'link') await isPermitted(chmod(file, isOwned || kind === 'folder' ? mode : mode & ~SET_ID));
  // Node takes a negative number for the present, but not a string. The fraction keeps rounding from losing a ms.
  const seconds = String((modified + 0.01) / 1_000);
  await isPermitted(lutimes(file, seconds, seconds));
}

/** Only root may give files away, and some network file systems have no owners or modes. */
function isPermitted(change: Promise<void>): Promise<boolean> {
  return change.then(
    () => true,
    (error: unknown) => {
      if (['EPERM', 'EINVAL', 'ENOTSUP'].includes(errorCode(error) ?? '')) return false;
      throw error;
    },
  );
}

/** A mount point cannot be renamed, so its entries are. This blocks, which keeps the time with mixed files short. */
export function swapEntries(live: string, staged: string, replaced: string): void {
  const incoming = new Set(readdirSync(staged, 'latin1'));
  for (const name of new Set([...readdirSync(live, 'latin1'), ...incoming])) {
    if (isReserved(name)) continue;
    move(bytePath(live, name), bytePath(replaced, name));
    if (incoming.has(name)) move(bytePath(staged, name), bytePath(live, name));
  }
}

/** Moving a folder changes its `..`, which takes permission to write to it. */
function move(from: Buffer, to: Buffer): void {
  const stats = lstatSync(from, { throwIfNoEntry: false });
  if (stats === undefined) return;
  const isLocked = stats.isDirectory() && (stats.mode & 0o200) === 0;
  if (isLocked) chmodSync(from, stats.mode | 0o200);
  renameSync(from, to);
  if (isLocked) chmodSync(to, stats.mode);
}

/** Unlike `rm`, it also removes what is in read-only folders. */
export async function removeTree(path: Buffer): Promise<void> {
  const stats = await lstat(path).catch(() => undefined);
  if (stats?.isDirectory() !== true) return rm(path, { force: true });
  if ((stats.mode & OWNER_MAY_ALL) !== OWNER_MAY_ALL) await chmod(path, OWNER_MAY_ALL);
  for (const name of await readdir(path, 'buffer'))
    await removeTree(Buffer.concat([path, Buffer.from('/'), name]));
  await rmdir(path);
}
