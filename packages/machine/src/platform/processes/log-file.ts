/**
 * Log files. Each process writes to its own file, so logging survives the controller. The controller rotates a log by
 * copying its content to one older file and truncating it. The file is opened in append mode, so the process then
 * continues at the start.
 */
import { statSync } from 'node:fs';
import { open, rename, rm, stat, truncate, type FileHandle } from 'node:fs/promises';
import { readRange, unlessMissing } from '@holdfast/base/files';

/** Opens a log for appending. Only its owner can read it. */
export async function openLog(path: string): Promise<FileHandle> {
  return open(path, 'a', 0o600);
}

export function rotatedLog(path: string): string {
  return `${path}.1`;
}

/**
 * Keeps a log at about `size` bytes, with as much again in the rotated file. Output written between the copy and the
 * truncation is lost, which is the price of letting the process own its file.
 */
export async function rotateLog(path: string, size: number): Promise<void> {
  const length = await sizeOf(path);
  if (length <= size) return;
  const next = `${rotatedLog(path)}.next`;
  try {
    await copyEnd(path, next, { length, bytes: size });
  } catch (error) {
    // On a full disk, freeing space matters more than the log's content.
    await rm(next, { force: true });
    await truncate(path, 0);
    throw error;
  }
  await truncate(path, 0);
  await rename(next, rotatedLog(path));
}

/** Returns a file's size in bytes, or 0 if it does not exist. */
export async function sizeOf(path: string): Promise<number> {
  return (await stat(path).catch(unlessMissing))?.size ?? 0;
}

/** Returns the end of a log, without a partial first line. */
export async function lastText(path: string, bytes: number): Promise<string> {
  const { size } = await stat(path);
  // One more byte is read, which may be the preceding line break.
  const from = Math.max(0, size - Math.max(0, bytes) - 1);
  const text = (await readRange(path, from, size - from)).toString();
  return from === 0 ? text : text.slice(text.indexOf('\n') + 1);
}

async function copyEnd(
  from: string,
  to: string,
  { length, bytes }: { length: number; bytes: number },
): Promise<void> {
  await using source = await open(from, 'r');
  await using target = await open(to, 'w', 0o600);
  const range = { start: Math.max(0, length - bytes), end: length - 1 };
  for await (const chunk of source.createReadStream({ ...range, autoClose: false }))
    await target.write(chunk as Buffer);
}

/** The interval between size checks, in ms. */
const ROTATION_INTERVAL_MS = 1_000;

/** Rotates the logs periodically until the timer is cleared. A failure is ignored and retried at the next interval. */
export function startLogRotation(
  files: () => readonly string[],
  size: () => number | undefined,
): NodeJS.Timeout {
  let running: Promise<void> | undefined;
  const boundAll = async (bytes: number | undefined): Promise<void> => {
    if (bytes === undefined) return;
    // An asynchronous `stat` costs ten times as much, and a log is rarely too large.
    const isLarge = (file: string): boolean => (statSync(file, { throwIfNoEntry: false })?.size ?? 0) > bytes;
    for (const file of files().filter(isLarge)) await rotateLog(file, bytes);
  };
  const over = (): void => (running = undefined);
  return setInterval(() => {
    running ??= boundAll(size()).then(over, over);
  }, ROTATION_INTERVAL_MS).unref();
}
