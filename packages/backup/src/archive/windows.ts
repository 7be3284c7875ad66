/** Works out which times an archive can restore, around its gaps and its known holes. */
import { timeText } from '@holdfast/base/text';
import type { ArchiveClock } from './archive-clock.ts';
import { clockPeriods } from './clock-jumps.ts';
import type { Base } from './format.ts';
import type { History, Segment } from './history.ts';
import { describeHole, type Hole } from './hole-names.ts';
import { isIntact } from './holes.ts';

/** A period in which any time can be restored, in ms since the epoch. */
export interface RestorableWindow {
  readonly from: number;
  readonly until: number;
  /** Why the archive has a gap before it. */
  readonly gap?: string | undefined;
}

/** A state from which the later entries of its segment can be replayed. */
interface Start {
  readonly time: number;
  readonly entry: number;
  /** It is the state that a restore went back to, so it can follow the segment before without a gap. */
  readonly isRestored: boolean;
  /** Why it cannot be used. */
  readonly problem: string | undefined;
}

/** What one start leads to. Without `until`, it cannot be used. */
interface Reach extends Pick<Start, 'isRestored'> {
  readonly from: number;
  readonly until: number | undefined;
  /** Why it ends before its segment does, or cannot be used. */
  readonly problem: string | undefined;
}

/** Returns the restorable periods in archive time, oldest first. */
export async function restorableWindows(history: History): Promise<RestorableWindow[]> {
  const segments = (await history.segments()).toReversed();
  const periods = new Periods();
  for (const [index, segment] of segments.entries()) {
    const end = (segments[index + 1]?.last.segment ?? history.head.number + 1) - 1;
    // The gap before the first entry leads to something that retention has deleted.
    if (index > 0) periods.gap = segment.begin?.gap ?? periods.gap;
    for (const start of await startsOf(history, segment))
      periods.add(await reachOf(history, start, segment, end));
  }
  return periods.windows;
}

class Periods {
  readonly windows: RestorableWindow[] = [];
  /** Why the time after the last window cannot be restored. */
  gap: string | undefined;

  add({ from, until, isRestored, problem }: Reach): void {
    const overlaps = from <= (this.windows.at(-1)?.until ?? -1);
    if (until === undefined) {
      if (!overlaps) this.gap ??= problem;
      return;
    }
    const joined = overlaps || (isRestored && this.gap === undefined) ? this.windows.pop() : undefined;
    this.windows.push({ from, gap: this.gap, ...joined, until });
    this.gap = problem;
  }
}

/** Says when the most recent gap is, and why. Pure. */
export function describeLastGap(
  windows: readonly RestorableWindow[],
  clock: ArchiveClock,
): string | undefined {
  const before = windows.at(-2);
  const last = windows.at(-1);
  if (last?.gap === undefined) return undefined;
  const since = before === undefined ? 'before' : `from ${timeText(clock.shown(before.until))} to`;
  return `${since} ${timeText(clock.shown(last.from))}: ${last.gap}`;
}

/** Returns the periods as the machine's clock showed them, so a lasting jump divides one. */
export async function shownWindows(history: History): Promise<RestorableWindow[]> {
  const { jumps } = history.archive.clock;
  return (await restorableWindows(history)).flatMap(({ gap, ...window }) =>
    clockPeriods(jumps, window).map((period, index) => ({ ...period, gap: index === 0 ? gap : undefined })),
  );
}

export function shownBase(base: Base, clock: ArchiveClock): Base {
  return { ...base, startedAt: clock.shown(base.startedAt), time: clock.shown(base.time) };
}

async function startsOf(history: History, { begin, last }: Segment): Promise<Start[]> {
  const { bases, holes } = history;
  const own = bases
    .filter(({ segment }) => segment === last.segment)
    .map(({ id, time, entry }) => {
      const hole = holes.find((one) => one.kind === 'base' && one.id === id);
      return { time, entry, isRestored: false, problem: hole && describeHole(hole) };
    });
  if (begin?.from === undefined) return own;
  const isReached = (await history.routes(begin.from)).some((route) => isIntact(route, holes));
  const problem = isReached ? undefined : 'the archive no longer leads to the state that was restored';
  return [{ time: begin.time, entry: begin.number, isRestored: true, problem }, ...own];
}

/** @param end the last number of the segment, whether or not that entry is intact */
async function reachOf(history: History, start: Start, { last }: Segment, end: number): Promise<Reach> {
  const holes = history.holes.filter((hole): hole is Extract<Hole, { kind: 'log' }> => hole.kind === 'log');
  const [hole] = holes
    .filter((one) => one.last > start.entry && one.first <= end)
    .toSorted((a, b) => a.first - b.first);
  // A time is found through the entry before it, even if no transaction of that entry is needed.
  const isAfterHole = holes.some((one) => one.last === start.entry);
  const { time: found = 0 } = (isAfterHole ? await history.intact(start.entry + 1) : undefined) ?? {};
  const { isRestored, problem } = start;
  const from = Math.max(start.time, found);
  if (problem !== undefined) return { from, until: undefined, isRestored, problem };
  if (hole === undefined) return { from, until: Math.max(from, last.time), isRestored, problem };
  const { time = 0 } = (await history.atOrBefore(hole.first - 1)) ?? {};
  return { from, until: time < from ? undefined : time, isRestored, problem: describeHole(hole) };
}
