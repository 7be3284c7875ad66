/**
 * Decides when a stick table drops the visitors who have made only one request. A full table would drop the users who have been idle
 * the longest instead. Pure.
 */

/** The fill ratio from which visitors are dropped. The rest is room for those who come before the next look. */
const CROWDED = 0.75;
/** A table of returning users stays crowded, so it must grow by this part before the next scan. */
const GROWTH = 0.1;

/** @param left the number of entries that the last scan has left */
export function isCrowded(
  { size, used }: { readonly size: number; readonly used: number },
  left = 0,
): boolean {
  return used >= Math.max(CROWDED * size, left + GROWTH * size);
}
