/** Finds the archive time that a user means, although clocks may have jumped. */
import { UserError } from '../../base/errors.ts';
import { duration, listed, timeText } from '../../base/format.ts';
import type { Entry } from '../archive/archive.ts';
import { archiveTimes, possibleTimes } from '../archive/clock-jumps.ts';
import type { History } from '../archive/history.ts';
import type { RestoreTarget } from './restore-target.ts';

/** The command's clock is taken to agree with the archive's if they differ by less, in ms. */
const AGREEMENT = 30_000;

/** @throws UserError if a jump of the clock has skipped the time, or has made it happen twice */
export async function archiveTimeOf(
  history: History,
  { time, now }: Extract<RestoreTarget, { kind: 'time' }>,
): Promise<number> {
  const { archive, head } = history;
  const { clock } = archive;
  if (now !== undefined) {
    const lead = now - clock.now() - clock.skew;
    return time - clock.skew - (Math.abs(lead) < AGREEMENT ? 0 : lead);
  }
  const all = archiveTimes(clock.jumps, time);
  const found = all.length > 1 ? await thoseInUse(history, all) : all;
  if (found[0] !== undefined && found.length === 1) return found[0];
  const possible =
    found.length > 1 ? found : possibleTimes(clock.jumps, time).filter((one) => one <= head.time);
  if (possible.length === 0) throw new UserError(`${timeText(time)} is after the end of the archive`);
  const choices = possible.map((one) => `--to @${one} (${duration(Math.max(0, clock.now() - one))} ago)`);
  throw new UserError(
    `the clock of the backup process has jumped, and ${found.length > 1 ? 'has shown' : 'never showed'} ${timeText(time)}${found.length > 1 ? ' more than once' : ''}. ` +
      `That can be ${listed(choices)}. Give the one that you mean, a time such as "10 minutes ago", or --before`,
  );
}

/** A clock that is ahead after a reboot looks like downtime, in which the times would otherwise exist once more. */
async function thoseInUse(history: History, times: readonly number[]): Promise<number[]> {
  const found: number[] = [];
  for (const time of times) {
    const next = await history.firstAt(time);
    const previous = next && (await history.atOrBefore(next.number - 1));
    const isOutside = time > history.archive.clock.now() || (next !== undefined && previous === undefined);
    if (!isOutside && !isDowntime(time, previous, next)) found.push(time);
  }
  return found.length === 0 ? times.slice(-1) : found;
}

function isDowntime(time: number, previous: Entry | undefined, next: Entry | undefined): boolean {
  if (next === undefined || next.untimed !== undefined || previous?.clock?.boot === next.clock?.boot)
    return false;
  return time < (next.log?.marks[0]?.[0] ?? next.time);
}
