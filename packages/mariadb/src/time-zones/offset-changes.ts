/** Computes a time zone's UTC offset changes from Node's own time zone data. Pure. */

export interface OffsetChange {
  /** The time of the change, in seconds since 1970. */
  readonly at: number;
  /** The offset from then on, in seconds. */
  readonly offset: number;
}

/** The range of a TIMESTAMP, in seconds since 1970. */
const first = 0;
const last = 2 ** 31 - 1;
/** No time zone has had two changes that cancel each other out within this many seconds. */
const stepSeconds = 10 * 86_400;

/**
 * Returns the zone's offset changes within the range of a TIMESTAMP. The first entry is dated long before that range.
 */
export function offsetChanges(timeZone: string): OffsetChange[] {
  const format = new Intl.DateTimeFormat('sv-SE', { timeZone, dateStyle: 'short', timeStyle: 'medium' });
  const offsetAt = (seconds: number): number =>
    Date.parse(`${format.format(1_000 * seconds).replace(' ', 'T')}Z`) / 1_000 - seconds;
  const changes = [{ at: -(2 ** 31), offset: offsetAt(first) }];
  let known = changes[0]?.offset;
  for (let from = first; from < last; from += stepSeconds) {
    const to = Math.min(from + stepSeconds, last);
    const offset = offsetAt(to);
    if (offset === known) continue;
    changes.push({ at: changeBetween(from, to, offsetAt), offset });
    known = offset;
  }
  return changes;
}

/** Finds, by binary search, the first second that has the offset of `to`. */
function changeBetween(from: number, to: number, offsetAt: (seconds: number) => number): number {
  const after = offsetAt(to);
  let low = from;
  let high = to;
  while (high - low > 1) {
    const middle = Math.floor((low + high) / 2);
    if (offsetAt(middle) === after) high = middle;
    else low = middle;
  }
  return high;
}
