/**
 * Galera's gcache holds the latest write-sets. A member can join only if another one still has all that were written since its
 * clone was taken, or since it left. The cache can't be resized or frozen while the server runs, so it is sized at the start.
 */
import { open } from 'node:fs/promises';
import { join } from 'node:path';

const MIB = 1_048_576;
const VOLUME_SHARE = 1 / 20;
/** Sizes are multiples of this one, so that they stay the same on a file system whose reported size varies a little. */
const SMALLEST = 64 * MIB;
/** Galera scans the whole file when it starts after a crash. */
const LARGEST = 512 * MIB;

/** Returns the gcache size for a volume, in bytes. Pure. */
export function gcacheSize(volumeSize: number): number {
  const size = Math.floor((volumeSize * VOLUME_SHARE) / SMALLEST) * SMALLEST;
  return Math.min(Math.max(size, SMALLEST), LARGEST);
}

/**
 * Galera preallocates only what its file lacks in length. A sparse file therefore takes space as writes come, which keeps a quiet
 * database small and lets a server start on a volume that has no room for the whole cache.
 * @param data the data directory of a server that is not running
 */
export async function createSparseGcache(data: string, volumeSize: number): Promise<void> {
  const size = gcacheSize(volumeSize);
  if (size === SMALLEST) return;
  await using file = await open(join(data, 'galera.cache'), 'a', 0o600);
  if ((await file.stat()).size < size) await file.truncate(size);
}
