/** Stores small state in files. A reader sees either the old or the new content, even after a power cut. */
import { randomBytes } from 'node:crypto';
import { open, readdir, readFile, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { errorCode } from './errors.ts';

/** Node has four threads for files, and other work needs one. */
const SYNCS_AT_ONCE = 3;

/** Replaces a file's content atomically and durably. Only its owner can read the file. */
export async function writeFileSafely(path: string, content: string): Promise<void> {
  await replaceFile(path, content);
  await syncFolder(dirname(path));
}

/** Replaces a file's content atomically. The new content is durable after the next `syncFolder`. */
export async function replaceFile(path: string, content: string): Promise<void> {
  const next = `${path}.${randomBytes(6).toString('hex')}.next`;
  const file = await open(next, 'w', 0o600);
  try {
    await file.writeFile(content);
    await file.sync();
  } catch (error) {
    // On a full disk each attempt would otherwise leave a temporary file behind.
    await rm(next, { force: true });
    throw error;
  } finally {
    await file.close();
  }
  await rename(next, path);
}

/** Returns whether this is a temporary file of `replaceFile`, which a crash can leave behind. */
export function isTemporaryFile(name: string): boolean {
  return /\.[0-9a-f]{12}\.next$/.test(name);
}

export async function syncFolder(path: string): Promise<void> {
  await using folder = await open(path);
  await folder.sync();
}

/** Makes a folder's whole content durable. Other programs do not flush everything that they write. */
export async function syncTree(folder: string): Promise<void> {
  const entries = await readdir(folder, { recursive: true, withFileTypes: true });
  const paths = entries
    .filter((one) => one.isFile() || one.isDirectory())
    .map((one) => join(one.parentPath, one.name));
  paths.push(folder);
  // Requests that wait together share a commit of the file system's journal.
  while (paths.length > 0) await Promise.all(paths.splice(0, SYNCS_AT_ONCE).map(syncFolder));
}

/** Writes a value as JSON, atomically and durably. */
export async function writeJson(path: string, value: unknown): Promise<void> {
  await writeFileSafely(path, `${JSON.stringify(value, undefined, 2)}\n`);
}

/** Returns a file's text, or undefined when it does not exist. */
export async function readIfThere(path: string): Promise<string | undefined> {
  return readFile(path, 'utf8').catch(unlessMissing);
}

/** Removes a file if it exists. */
export async function removeFile(path: string): Promise<void> {
  await rm(path, { force: true });
}

/** Whether a file system error means that the file does not exist. */
export function isMissing(error: unknown): boolean {
  return ['ENOENT', 'ENOTDIR'].includes(errorCode(error) ?? '');
}

/** For `.catch`: returns undefined if the file does not exist. */
export function unlessMissing(error: unknown): undefined {
  if (isMissing(error)) return undefined;
  throw error;
}

/** Returns fewer bytes than `length` if the file ends before. */
export async function readRange(path: string, from: number, length: number): Promise<Buffer> {
  await using file = await open(path);
  const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, from);
  return buffer.subarray(0, bytesRead);
}
