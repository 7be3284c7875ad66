/**
 * The output of processes. They write into their file themselves, so it survives the controller; the
 * controller bounds it by moving what is there into one older file and cutting the file to nothing.
 * Since it is opened for appending, its process then goes on at the start.
 */
import { open, rename, rm, stat, truncate, type FileHandle } from 'node:fs/promises';
import { isMissing } from '../../base/files.ts';

/** Opens a process's log for appending; readable by its owner only. */
export async function openLog(path: string): Promise<FileHandle> {
  return open(path, 'a', 0o600);
}

/** The older part of a log. */
export function olderLog(path: string): string {
  return `${path}.1`;
}

/**
 * Keeps a log at about `size` bytes, with as much again in the older file. What is written between the
 * copy and the cut is lost; that is the price for the process owning its file.
 */
export async function boundLog(path: string, size: number): Promise<void> {
  const length = await sizeOf(path);
  if (length <= size) return;
  const next = `${olderLog(path)}.next`;
  try {
    await copyEnd(path, next, { length, bytes: size });
  } catch (error) {
    // On a full disk the bound matters more than what is in the log.
    await rm(next, { force: true });
    await truncate(path, 0);
    throw error;
  }
  await truncate(path, 0);
  await rename(next, olderLog(path));
}

/** Bytes of a file; 0 when there is none. */
export async function sizeOf(path: string): Promise<number> {
  try {
    return (await stat(path)).size;
  } catch (error) {
    if (isMissing(error)) return 0;
    throw error;
  }
}

/** The last bytes of a log, without a line of which there is only a part. */
export async function lastText(path: string, bytes: number): Promise<string> {
  const file = await open(path, 'r');
  try {
    const { size } = await file.stat();
    // With the line end before them.
    const from = Math.max(0, size - Math.max(0, bytes) - 1);
    const { buffer, bytesRead } = await file.read(Buffer.alloc(size - from), 0, size - from, from);
    const text = buffer.toString('utf8', 0, bytesRead);
    return from === 0 ? text : text.slice(text.indexOf('\n') + 1);
  } finally {
    await file.close();
  }
}

async function copyEnd(
  from: string,
  to: string,
  { length, bytes }: { length: number; bytes: number },
): Promise<void> {
  const source = await open(from, 'r');
  try {
    const target = await open(to, 'w', 0o600);
    try {
      const stream = source.createReadStream({ start: Math.max(0, length - bytes), autoClose: false });
      for await (const chunk of stream) await target.write(chunk as Buffer);
    } finally {
      await target.close();
    }
  } finally {
    await source.close();
  }
}

/** How often logs are looked at; ms. */
const BOUND_INTERVAL = 1_000;

/** Bounds the logs again and again, until the timer is cleared. A failure is tried again and ends nothing. */
export function keepLogsBounded(
  files: () => readonly string[],
  size: () => number | undefined,
): NodeJS.Timeout {
  let running: Promise<void> | undefined;
  const boundAll = async (bytes: number | undefined): Promise<void> => {
    if (bytes !== undefined) for (const file of files()) await boundLog(file, bytes);
  };
  const over = (): void => (running = undefined);
  return setInterval(() => void (running ??= boundAll(size()).then(over, over)), BOUND_INTERVAL).unref();
}
