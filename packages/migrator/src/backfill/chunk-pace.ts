/**
 * Chooses the size of a backfill's chunks and the pause after each. A chunk holds locks, so it is kept short enough to
 * go unnoticed. The pause is as long as the chunk took, and longer on a busy server. Pure.
 */

export interface ChunkPace {
  /** The maximum number of rows in the next chunk. */
  readonly rows: number;
  /** The most recent chunk of a different size. */
  readonly other?: { readonly rows: number; readonly ms: number };
}

/** A chunk that takes more ms than this is too long. Below half of it, the next chunk may grow. */
const longChunkMs = 40;
const firstRows = 100;
const fewestRows = 1;
const longestPauseMs = 2_000;

/** @param most the maximum chunk size that the file allows */
export function firstPace(most: number): ChunkPace {
  return { rows: Math.min(most, firstRows) };
}

/** Returns the pace after a chunk that took `ms`. */
export function nextPace(pace: ChunkPace, ms: number, most: number): ChunkPace {
  const { rows } = pace;
  const isLong = ms > longChunkMs;
  const isBlameless = isLong ? !areRowsToBlame(pace, ms) : ms < longChunkMs / 2;
  const next = isBlameless ? Math.min(most, rows * 2) : isLong ? fewer(rows) : rows;
  return next === rows ? pace : { rows: next, other: { rows, ms } };
}

/**
 * Returns whether the row count is what makes the chunk slow. On a slow disk or a busy machine even a one-row
 * transaction is slow, and smaller chunks would only lengthen the backfill.
 */
function areRowsToBlame({ rows, other }: ChunkPace, ms: number): boolean {
  if (other === undefined) return rows > fewestRows;
  const msOfOneRow = (ms - other.ms) / (rows - other.rows);
  return msOfOneRow * rows > longChunkMs / 2;
}

/** Returns the pace after a chunk that was blocked by another session's locks. */
export function slower({ rows }: ChunkPace): ChunkPace {
  return { rows: fewer(rows) };
}

function fewer(rows: number): number {
  return Math.max(fewestRows, Math.floor(rows / 2));
}

/**
 * Returns the pause in ms after a chunk that took `ms`. `others` is the number of other running statements. It is a
 * good measure of load, because it rises with both the statement rate and the latency.
 */
export function pauseAfter(ms: number, others = 0): number {
  return Math.min(longestPauseMs, Math.round(ms * (1 + others)));
}
