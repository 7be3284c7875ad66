/**
 * Converts between archive time, which never jumps, and the times that people read from a clock. Both are in ms since the epoch,
 * and they are equal until that clock jumps. Pure.
 */

/** From this archive time on, the clock was this many ms ahead of it. */
export type Jump = readonly [at: number, skew: number];

/** An entry lists at most this many jumps. What the clock showed before the first of them is then not known. */
export const MAX_JUMPS = 100;
/** A clock that jumps back to its former setting within this many ms was wrong meanwhile. */
const MAX_EXCURSION = 3_600_000;

interface Period {
  readonly from: number;
  readonly until: number;
}

/** A period between two jumps. */
interface Setting extends Period {
  readonly skew: number;
}

/** Leaves out the excursions, the shortest first, because a short return to a wrong setting is one too. */
function settingsOf(jumps: readonly Jump[]): Setting[] {
  const all: readonly Jump[] = jumps.length < MAX_JUMPS ? [[-Infinity, 0], ...jumps] : jumps;
  const settings = all.map(([from, skew], index) => ({ from, skew, until: all[index + 1]?.[0] ?? Infinity }));
  const lengthOf = ({ from, until }: Setting): number => until - from;
  for (;;) {
    const [excursion] = settings
      .filter((_, index) => index > 0 && settings[index - 1]?.skew === settings[index + 1]?.skew)
      .filter((setting) => lengthOf(setting) < MAX_EXCURSION)
      .toSorted((a, b) => lengthOf(a) - lengthOf(b));
    if (excursion === undefined) return settings;
    const index = settings.indexOf(excursion);
    const [before = excursion, , after = excursion] = settings.slice(index - 1, index + 2);
    settings.splice(index - 1, 3, { ...before, until: after.until });
  }
}

/** Returns what the clock showed at an archive time. */
export function clockTime(jumps: readonly Jump[], time: number): number {
  return time + (settingsOf(jumps).find(({ until }) => time < until)?.skew ?? 0);
}

/** Returns what the clock showed during a period of archive time. */
export function clockPeriods(jumps: readonly Jump[], period: Period): Period[] {
  return settingsOf(jumps)
    .filter(({ from, until }) => from <= period.until && period.from < until)
    .map(({ from, until, skew }) => ({
      from: Math.max(from, period.from) + skew,
      until: Math.min(until - 1, period.until) + skew,
    }));
}

/** Returns the archive times at which the clock showed a time. A jump forwards leaves none, and one backwards leaves several. */
export function archiveTimes(jumps: readonly Jump[], shown: number): number[] {
  return settingsOf(jumps).flatMap(({ from, until, skew }) =>
    from <= shown - skew && shown - skew < until ? [shown - skew] : [],
  );
}

/** Returns the archive time that a time would be under each setting that the clock has had. */
export function possibleTimes(jumps: readonly Jump[], shown: number): number[] {
  return [...new Set(settingsOf(jumps).map(({ skew }) => shown - skew))].toSorted((a, b) => a - b);
}
