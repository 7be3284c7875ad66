/** Stores the content of one file while an application may be changing it. */
import { createHash } from 'node:crypto';
import { sleep } from '@holdfast/base';
import { isUntouched, type FileEntry } from '../files/file-entry.ts';
import type { Tree, VolumeFiles } from '../files/volume-files.ts';
import { inChunks, writeChunk, type ChunkTarget } from './chunks.ts';

export const FILES_AT_ONCE = 8;
/** The longest time in ms for which a file system gives writes the same ctime, if it has fractions of seconds and if not. */
const TICK = { fine: 20, coarse: 2_000 } as const;

export interface SnapshotRequest extends ChunkTarget {
  readonly volume: string;
  /** The archive's clock. */
  readonly now: () => number;
  readonly progress: (text: string) => void;
  readonly signal: AbortSignal;
}

export interface FileToStore {
  readonly tree: Tree;
  /** It must have been seen before the last `untilNextTick`. */
  readonly found: FileEntry;
  /** The chunks that the archive is known to have. */
  readonly stored: readonly string[] | undefined;
  readonly attempts: number;
  /** It may throw to end the work. */
  readonly onRead: (bytes: number) => void;
}

/**
 * A write in the same tick as the last one leaves a file's times as they are, which Git calls "racily clean". After this wait, every write
 * that a read misses changes the ctime, whatever the clocks say.
 */
export function untilNextTick(seen: readonly FileEntry[]): Promise<void> {
  const isCoarse = seen.every(({ changed }) => changed % 1_000 === 0);
  return sleep(isCoarse ? TICK.coarse : TICK.fine);
}

/**
 * A file that keeps changing is stored as it was last read, which is right for one that only grows. Its entry has the times from before
 * that read, so the next snapshot reads it again.
 */
export async function storeFile(
  files: VolumeFiles,
  file: FileToStore,
  target: ChunkTarget,
): Promise<{ readonly entry: FileEntry; readonly isSettled: boolean }> {
  const { tree, found, attempts } = file;
  const query = { tree, path: found.path };
  const content = await files.read({ ...query, size: found.size });
  if (content === 'unreadable') return { entry: { ...found, kind: content, size: 0 }, isSettled: true };
  const entry: FileEntry =
    content === 'vanished' ? { ...found, kind: content, size: 0 } : await storeContent(content, file, target);
  const after = await files.stat(query);
  const isSettled = after.kind !== 'file' || isUntouched(entry, after);
  if (isSettled || attempts === 1) return { entry, isSettled };
  await untilNextTick([after]);
  return storeFile(files, { ...file, found: after, attempts: attempts - 1 }, target);
}

async function storeContent(
  content: AsyncIterable<Uint8Array>,
  { found, stored, onRead }: FileToStore,
  target: ChunkTarget,
): Promise<FileEntry> {
  const hash = createHash('sha256');
  const chunks = [] as string[];
  const known = new Set(stored);
  let size = 0;
  for await (const chunk of inChunks(content)) {
    hash.update(chunk);
    chunks.push(await writeChunk(target, chunk, known));
    size += chunk.length;
    onRead(chunk.length);
  }
  return { ...found, size, sha256: hash.digest('hex'), chunks };
}
