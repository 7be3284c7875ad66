/** Describes a site for `site status` and the dashboard. Pure. */
import { counted, duration, timeText } from '@holdfast/base/text';
import type { SiteStatus } from '../report.ts';
import type { StoredPromotion } from './requests.ts';

/** Returns a label and a text for each fact. */
export function siteFacts(
  { role, state, archivedUntil, rowsUntil, filesUntil, pending, delay, primaryUrl }: SiteStatus,
  now: number,
): [string, string][] {
  const until = (time: number): string =>
    `until ${timeText(time)} (${duration(Math.max(0, now - time))} ago)`;
  const facts = {
    role: state === undefined ? role : `${role}, ${state}`,
    archive: archivedUntil && until(archivedUntil),
    rows: rowsUntil && `${until(rowsUntil)}, with ${counted(pending ?? 0, 'transaction')} to apply`,
    files: filesUntil && until(filesUntil),
    delay: delay && duration(delay),
    requests:
      role === 'replica' &&
      (primaryUrl === undefined
        ? 'get 503, because the primary site has no backup.site.url of its own'
        : `go to ${primaryUrl}`),
  };
  return Object.entries(facts).filter((fact): fact is [string, string] => typeof fact[1] === 'string');
}

export function forcedLoss({ archivedUntil = 0, filesUntil, delay }: SiteStatus): string {
  const files =
    filesUntil === undefined || delay !== undefined
      ? 'any files since their last snapshot'
      : `files after ${timeText(filesUntil)}`;
  return `A forced promotion loses what the primary site has not archived: rows after ${timeText(archivedUntil)}, and ${files}.`;
}

export const SESSIONS_STAY = 'In-memory sessions do not move between sites.';

export function describeBlockers(blockers: readonly string[]): string[] {
  if (blockers.length === 0) return [];
  return [
    'This site could not serve after a promotion:',
    ...blockers.map((text) => `- ${text.replaceAll('\n', '\n  ')}`),
  ];
}

/** Describes a promotion that is under way or has failed. */
export function describePromotion({ at, ended, problem }: StoredPromotion): string | undefined {
  if (ended === undefined)
    return `under way since ${timeText(at)}${problem === undefined ? '' : `, and trying again: ${problem}`}`;
  return ended.reason && `failed at ${timeText(ended.at)}: ${ended.reason}`;
}
