/**
 * Decides when a stick table drops the visitors who have made only one request. A full table would drop the users who have been idle
 * the longest instead. Pure.
 */

/**
 * From each fill ratio on, visitors are kept for this many ms, because a recent one may be typing a password. The room
 * above the last ratio is for those who come before the next look.
 */
const PATIENCE = [
  { from: 0.75, keptFor: 300_000 },
  { from: 0.8, keptFor: 60_000 },
  { from: 0.85, keptFor: 0 },
];
/** A scan holds up requests, and a table of returning users stays crowded. So it must grow by this part, or this many ms must pass. */
const GROWTH = 0.02;
const SCAN_INTERVAL = 30_000;

export interface TableScan {
  /** In ms since the epoch. */
  readonly at: number;
  /** The number of entries that it has left. */
  readonly left: number;
}

/** Returns the time until which visitors are to be dropped now, or undefined if no scan is due. */
export function dropVisitorsUntil(
  { size, used }: { readonly size: number; readonly used: number },
  last: TableScan | undefined,
  now: number,
): number | undefined {
  const patience = PATIENCE.findLast(({ from }) => used >= from * size);
  const isDue =
    last === undefined || used >= last.left + GROWTH * size || Math.abs(now - last.at) >= SCAN_INTERVAL;
  return patience !== undefined && isDue ? now - patience.keptFor : undefined;
}
