/**
 * Computes when a job is due. As on Kubernetes, a tick is any moment at which the wall clock of the time zone shows a
 * time of the schedule. croner's own time zones would instead skip the hour that is repeated in autumn. All times are in
 * ms since the epoch. Pure.
 */
import { Cron } from 'croner';
import type { ScheduledJob } from '../model.ts';
import { portableSchedule } from './schedule-syntax.ts';

export type Schedule = Pick<ScheduledJob, 'schedule' | 'timeZone'>;

/** No time zone changes its offset and changes it back within this time. */
const WEEK = 7 * 86_400_000;

/** Returns the first tick after a time. */
export function nextTick({ schedule, timeZone }: Schedule, after: number): number {
  for (let from = after; ;) {
    const offset = offsetAt(timeZone, from + 1);
    const tick = nextMatch(schedule, from + offset) - offset;
    const change = Number.isFinite(tick) ? offsetChange(timeZone, from + 1, tick) : undefined;
    if (change === undefined) return tick;
    from = change - 1;
  }
}

/** Fixed years keep the answer from depending on the day. These have every date on every day of the week. */
const FIRST_YEAR = Date.UTC(2027, 0);
const LAST_YEAR = Date.UTC(2039, 0);

/**
 * Returns a local time of the schedule, such as `2027-03-28 02:30`, that daylight saving skips or repeats. A schedule
 * with `*` in its hours describes an interval, which a change of the clock leaves intact.
 */
export function unsteadyTime({ schedule, timeZone }: Schedule): string | undefined {
  if (/^\S+ (\*|0-23)/.test(portableSchedule(schedule) ?? '')) return undefined;
  let change = offsetChange(timeZone, FIRST_YEAR, LAST_YEAR);
  for (; change !== undefined; change = offsetChange(timeZone, change, LAST_YEAR)) {
    const edges = [change + offsetAt(timeZone, change - 1), change + offsetAt(timeZone, change)];
    const local = nextMatch(schedule, Math.min(...edges) - 1);
    if (local < Math.max(...edges)) return new Date(local).toISOString().slice(0, 16).replace('T', ' ');
  }
  return undefined;
}

/** Both times are local ones, written as if they were UTC. */
function nextMatch(schedule: string, after: number): number {
  const cron = new Cron(portableSchedule(schedule) ?? schedule, { utcOffset: 0 });
  return cron.nextRun(new Date(after))?.getTime() ?? Infinity;
}

/** Returns the first moment after `from`, and at most `to`, that has another offset. */
function offsetChange(timeZone: string, from: number, to: number): number | undefined {
  if (timeZone === 'UTC') return undefined;
  const offset = offsetAt(timeZone, from);
  for (let same = from; same < to; same += WEEK) {
    let other = Math.min(same + WEEK, to);
    if (offsetAt(timeZone, other) === offset) continue;
    while (other - same > 1) {
      const middle = Math.floor((same + other) / 2);
      if (offsetAt(timeZone, middle) === offset) same = middle;
      else other = middle;
    }
    return other;
  }
  return undefined;
}

/** Creating a format takes a hundred times as long as using it. */
const formats = new Map<string, Intl.DateTimeFormat>();

function offsetAt(timeZone: string, at: number): number {
  if (timeZone === 'UTC') return 0;
  const format =
    formats.get(timeZone) ?? new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' });
  formats.set(timeZone, format);
  const [, sign, hours = 0, minutes = 0] = /GMT([+-])(\d+):(\d+)/.exec(format.format(at)) ?? [];
  return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
}
