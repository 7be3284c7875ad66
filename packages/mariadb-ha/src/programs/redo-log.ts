/**
 * Sizes InnoDB's redo log. One that is small for its buffer pool forces changed pages to be written early and often.
 * MariaDB resizes it at a start, crash-safely, by writing a new file beside the old one.
 */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import type { VolumeUsage } from './diagnosis.ts';

const MIB = 1_048_576;
/** MariaDB's default. */
export const SMALLEST_REDO_LOG = 96 * MIB;
/** Crash recovery reads up to the whole log. */
const LARGEST = 2_048 * MIB;
/** Sizes are multiples of this one, so that they stay the same on a file system whose reported size varies a little. */
const STEP = 32 * MIB;

/**
 * Returns half of the buffer pool, within a tenth of the volume. The log grows only into a quarter of the free space,
 * so that it never fills a volume on which the server would otherwise have run. All sizes are in bytes. Pure.
 * @param present the size of the existing log
 */
export function redoLogSize(
  memory: number,
  volume: Pick<VolumeUsage, 'size' | 'free'>,
  present: number,
): number {
  const fitting = Math.floor(Math.min(memory / 2, volume.size / 10, LARGEST) / STEP) * STEP;
  return Math.max(fitting <= Math.max(present, volume.free / 4) ? fitting : present, SMALLEST_REDO_LOG);
}

/** Returns why a redo log of this size cannot be on the volume, if so. Pure. */
export function redoLogProblem(size: number, volumeSize: number): string | undefined {
  const most = Math.max(Math.floor(volumeSize / 4 / MIB), SMALLEST_REDO_LOG / MIB);
  if (size <= most * MIB) return undefined;
  return `expected at most ${most}M, a quarter of the volume, because a resize needs room for two logs`;
}

/** Returns the size of the redo log in a data directory, or 0 if there is none. */
export function presentRedoLog(data: string): number {
  return statSync(join(data, 'ib_logfile0'), { throwIfNoEntry: false })?.size ?? 0;
}
