/** How much of a volume a member's binary logs may take, and which of them to purge. Sizes are in bytes. Pure. */
import type { VolumeUsage } from '../programs/diagnosis.ts';

const MIB = 1_048_576;
/** The logs take at most these shares of the volume, and of the space that everything else leaves. */
const VOLUME_SHARE = 1 / 5;
const ROOM_SHARE = 1 / 3;
/** Even on a full volume this many files' worth of logs is kept, so that a replica can restart without a clone. */
const FILES_ALWAYS_KEPT = 2;
const FILES_PER_VOLUME = 200;
/** Agents read the last files from start to end after a crash, so those must stay small. */
const LARGEST_FILE = 64 * MIB;

export interface Binlog {
  readonly name: string;
  readonly size: number;
}

/** Returns the size at which a binary log is rotated. Only whole files can be purged. */
export function binlogFileSize(volumeSize: number): number {
  const size = Math.floor(volumeSize / FILES_PER_VOLUME / MIB) * MIB;
  return Math.min(Math.max(size, MIB), LARGEST_FILE);
}

/**
 * The file to name in `PURGE BINARY LOGS TO`, or undefined when all logs fit. The current file is always kept. The server itself
 * stops a purge at a file that a connected replica still reads, or that crash recovery needs.
 * @param logs oldest first
 */
export function oldestBinlogToKeep(
  logs: readonly Binlog[],
  { size, free }: Pick<VolumeUsage, 'size' | 'free'>,
): string | undefined {
  let total = logs.reduce((sum, log) => sum + log.size, 0);
  const share = Math.min(size * VOLUME_SHARE, (free + total) * ROOM_SHARE);
  const budget = Math.max(share, FILES_ALWAYS_KEPT * binlogFileSize(size));
  let purged = 0;
  for (const log of logs.slice(0, -1)) {
    if (total <= budget) break;
    total -= log.size;
    purged += 1;
  }
  return purged === 0 ? undefined : logs[purged]?.name;
}
