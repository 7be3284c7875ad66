/** The state of an application's backups, as the backup process reports it and `status` shows it. Pure. */
import * as z from 'zod';
import { parseJson } from '@holdfast/base';

const time = (description: string): z.ZodExactOptional<z.ZodInt> =>
  z.int().describe(`${description}, in ms since the epoch.`).exactOptional();

const siteSchema = z
  .object({
    role: z.string().describe('primary, replica, or unknown until the store has responded.'),
    state: z
      .string()
      .describe(
        'Of a replica: starting, following, seeding (it needs a base backup), leaving (it was the primary), released (no site is), or diverged.',
      )
      .exactOptional(),
    primaryUrl: z.string().describe('Where a replica forwards requests to.').exactOptional(),
    archivedUntil: time('When the primary site last wrote to the archive'),
    rowsUntil: time('The time before which a replica has every row'),
    filesUntil: time('The time before which it has every file'),
    pending: z.int().describe('The archived transactions that it has yet to apply.').exactOptional(),
    delay: z.int().describe('How far it stays behind on purpose, in ms.').exactOptional(),
  })
  .describe('With `backup.site`: the role of this site.');

export type SiteStatus = z.infer<typeof siteSchema>;

export const backupStatusSchema = z.object({
  state: z.string().describe('starting, preparing (a base backup is still needed), ready or failed.'),
  to: z.string().describe('Where the backups go.'),
  from: time('The earliest time that can be restored without a gap since'),
  until: time('The latest time that can be restored'),
  lastBase: time('When the last base backup was finished'),
  lastSnapshot: time('The time before which every file of the volumes is backed up'),
  verified: time('When a restore was last found equal to the live database'),
  restored: time('When a test restore last worked, whether or not it was compared'),
  inexact: z
    .object({
      table: z.string().describe('The table that it changed.'),
      since: z.int().describe('When it ran, in ms since the epoch.'),
    })
    .describe('A schema change whose values a restore cannot reproduce until the next base backup.')
    .exactOptional(),
  omitted: z
    .array(z.string().describe('One table, and what to do about it.'))
    .describe('The tables that a restore cannot bring back.')
    .exactOptional(),
  gap: z
    .string()
    .describe('The most recent period within the archive that cannot be restored, and why.')
    .exactOptional(),
  site: siteSchema.exactOptional(),
  progress: z.string().describe('Long work that is in progress.').exactOptional(),
  pid: z.int().describe('The process id, on a machine.').exactOptional(),
  problem: z.string().describe('What is wrong.').exactOptional(),
});

export type BackupStatus = z.infer<typeof backupStatusSchema>;

/** What `backup status` gets from the backup process itself. */
export type CheckedStatus = BackupStatus & { readonly requestsPerMonth?: number };

/** The backup process reports at least this often, and a report expires after three times as long, in ms. */
export const REPORT_INTERVAL = 15_000;

export function reportText(status: BackupStatus, now: number): string {
  return JSON.stringify({ ...status, at: now });
}

/** What the platform knows about the backup process. */
export interface ProcessFacts {
  readonly to: string;
  /** When it was started, if it has been. Reports from before that are those of another process. */
  readonly startedAt: number | undefined;
  /** Why it is not running. */
  readonly problem: string | undefined;
  /** The process that wrote the last report has ended, and its successor may have other settings. */
  readonly isGone?: boolean;
}

/** Combines the last report with the state of the process, because a dead or hung one reports nothing. */
export function observedBackup(text: string | undefined, process: ProcessFacts, now: number): BackupStatus {
  const { to, startedAt = now, problem, isGone } = process;
  const { at = 0, ...reported } = parseReport(text) ?? {};
  const known = { state: 'starting', ...reported, to };
  if (problem !== undefined) return { ...known, state: 'failed', problem };
  // A time in the future was taken before a clock jumped back, and must not pass for recent until that clock has caught up.
  const isRecent = (time: number): boolean => Math.abs(now - time) <= 3 * REPORT_INTERVAL;
  if (![at, startedAt].some(isRecent))
    return {
      ...known,
      state: 'failed',
      problem: `the backup process has stopped reporting, or its clock differs from the controller's. See: holdfast logs backup`,
    };
  const isFromEarlier = isGone === true || (at < startedAt && isRecent(startedAt));
  return isFromEarlier || !isRecent(at) ? { state: 'starting', to } : known;
}

function parseReport(
  text: string | undefined,
): (Partial<BackupStatus> & { readonly at: number }) | undefined {
  return backupStatusSchema.extend({ at: z.number() }).safeParse(parseJson(text)).data;
}
