/** Decides when a volume is scanned for changes, and when its files count as behind. Pure. */

/**
 * The ms from one scan to the next. `perName` holds the CPU time down as the volumes grow, and `most` leaves time to store what a scan finds
 * within 30 s. A volume that nothing has mounted is scanned only in case something that Holdfast does not know has.
 */
const INTERVAL = { least: 10_000, perName: 0.25, most: 25_000, unused: 900_000 } as const;

/** The ms by which files may be behind. A new process may have to wait for a pod, and a large file rests between its uploads. */
const LAG = { scan: 60_000, start: 120_000, large: 3_600_000 } as const;

export interface Pace {
  /** When the last round began, whatever came of it. */
  readonly triedAt: number;
  /** The last round came before its time, for a large file. */
  readonly wasEarly: boolean;
  /** A large file is stored, and is in no snapshot yet. */
  readonly hasChanges: boolean;
  /** Nothing has mounted the volume since before its last scan. */
  readonly isDormant: boolean;
}

/** @param names the number of files and folders in all volumes that cannot be watched */
export function dueScan(pace: Pace, names: number, now: number): 'regular' | 'early' | undefined {
  const { least, perName, most, unused } = INTERVAL;
  const interval = pace.isDormant ? unused : Math.min(most, Math.max(least, names * perName));
  if (now - pace.triedAt >= interval) return 'regular';
  return pace.hasChanges && !pace.wasEarly ? 'early' : undefined;
}

export interface Recency {
  /** When this process first saw the volume. */
  readonly followedSince: number;
  /** When the last complete scan began. */
  readonly scannedAt: number | undefined;
  /** The archive has every write before this time. It is undefined until the first snapshot, which may take hours. */
  readonly until: number | undefined;
}

/** Returns the time after which the volume's files count as behind. */
export function dueAt({ followedSince, scannedAt, until }: Recency): number {
  if (until === undefined) return Infinity;
  if (scannedAt === undefined) return followedSince + LAG.start;
  return Math.min(scannedAt + LAG.scan, Math.max(until, followedSince) + LAG.large);
}
