/**
 * The progress of one backfill statement, which is stored in the journal as JSON and committed with each chunk. The
 * last key is valid only for the same statement over the same key column. Pure.
 */

import { parseJson } from '@holdfast/base';
import type { Backfill, Statement } from '../files/migration-set.ts';

export interface ChunkProgress {
  /** The hash of the statement that was run. */
  readonly hash: string;
  readonly table: string;
  readonly key: string;
  /** The last key of the last chunk, as text. See key-column.ts. */
  readonly last: string;
  /** The number of rows in all chunks so far. */
  readonly rows: number;
  /** The server's estimate of the table's row count at the start. */
  readonly total: number;
  /** The elapsed time including pauses, in ms. */
  readonly ms: number;
}

/** A backfill's progress, as shown to the user. */
export interface BackfillStatus {
  readonly rows: number;
  /** An estimate that is never below `rows`. */
  readonly total: number;
  /** The remaining time at the current pace, in ms. It is absent until the pace is known. */
  readonly remainingMs?: number;
}

/** Parses the journal's JSON. Returns undefined if it is invalid. */
export function parseProgress(json: string): ChunkProgress | undefined {
  // A value that was truncated or edited by hand is ignored.
  return parseJson(json) as ChunkProgress | undefined;
}

/** Returns whether the stored progress belongs to this exact statement. */
export function isProgressOf(
  { hash, table, key }: ChunkProgress,
  statement: Statement,
  backfill: Backfill,
): boolean {
  return hash === statement.hash && table === backfill.table && key === backfill.key;
}

export function backfillStatus({ rows, total, ms }: ChunkProgress): BackfillStatus {
  const all = Math.max(rows, total);
  const pace = rows > 0 ? { remainingMs: Math.round((ms / rows) * (all - rows)) } : {};
  return { rows, total: all, ...pace };
}

/** Returns text such as `1200 of about 5000 rows, about 3 min left`. */
export function describeBackfill({ rows, total, remainingMs }: BackfillStatus): string {
  const left = remainingMs === undefined ? '' : `, about ${describeTime(remainingMs)} left`;
  return `${rows} of about ${total} rows${left}`;
}

function describeTime(ms: number): string {
  const seconds = Math.ceil(ms / 1_000);
  if (seconds < 120) return `${seconds} s`;
  const minutes = Math.ceil(seconds / 60);
  return minutes < 120 ? `${minutes} min` : `${Math.ceil(minutes / 60)} h`;
}
