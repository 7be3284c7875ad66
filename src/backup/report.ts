/** The state of an application's backups, as the backup process reports it and `status` shows it. Pure. */
import * as z from 'zod';
import { duration, timeText } from '../base/format.ts';

const time = (description: string): z.ZodExactOptional<z.ZodInt> =>
  z.int().describe(`${description}, in ms since the epoch.`).exactOptional();

export const backupStatusSchema = z.object({
  state: z.string().describe('starting, preparing (there is no base backup yet), ready or failed.'),
  to: z.string().describe('Where the backups go.'),
  from: time('The earliest time that can be restored without a gap since'),
  until: time('The latest time that can be restored'),
  lastBase: time('When the last base backup was finished'),
  lastSnapshot: time('When the last snapshots of the volumes were begun'),
  verified: time('When a restore was last verified'),
  progress: z.string().describe('Long work that is in progress.').exactOptional(),
  pid: z.int().describe('The process id, on a machine.').exactOptional(),
  problem: z.string().describe('What is wrong.').exactOptional(),
});

export type BackupStatus = z.infer<typeof backupStatusSchema>;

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
}

/** Combines the last report with the state of the process, because a dead or hung one reports nothing. */
export function observedBackup(text: string | undefined, process: ProcessFacts, now: number): BackupStatus {
  const { to, startedAt = now, problem } = process;
  const { at = 0, ...reported } = parseReport(text) ?? {};
  const known = { state: 'starting', ...reported, to };
  if (problem !== undefined) return { ...known, state: 'failed', problem };
  const silence = now - Math.max(at, startedAt);
  if (silence > 3 * REPORT_INTERVAL)
    return {
      ...known,
      state: 'failed',
      problem: 'the backup process has stopped reporting. See: holdfast logs backup',
    };
  return at >= startedAt ? known : { state: 'starting', to };
}

function parseReport(
  text: string | undefined,
): (Partial<BackupStatus> & { readonly at: number }) | undefined {
  try {
    return backupStatusSchema.extend({ at: z.number() }).parse(JSON.parse(text ?? ''));
  } catch {
    return undefined;
  }
}

/** Says in one sentence what can be restored. */
export function restorableSentence({ from, until, progress }: BackupStatus, now?: number): string {
  if (from === undefined || until === undefined)
    return `Nothing can be restored yet${progress === undefined ? '' : `: ${progress}`}.`;
  const age = now === undefined ? '' : ` (${duration(Math.max(0, now - until))} ago)`;
  // Both times are rounded inwards, so that they can be given to `restore`.
  const [first, last] = [Math.ceil(from / 1_000) * 1_000, Math.floor(until / 1_000) * 1_000];
  const [start, end] = first <= last ? [first, last] : [from, until];
  return `You can restore to any time from ${timeText(start)} to ${timeText(end)}${age}.`;
}

export const NO_BACKUP =
  'the database is not backed up. To turn that on, add to holdfast.yaml: backup: { to: ./backups }';

export function stagingCopyOf(location: string): string {
  return `this is a staging copy, and ${location} is the original's archive. To back the copy up, give it its own path in backup.to`;
}

/** The hold on the migrations of an App that was deployed for a restore. */
export const NOT_RESTORED_YET =
  'the database is empty until a restore has finished. If none is running: holdfast restore --from LOCATION. To start empty instead, remove the annotation holdfast.dev/hold from the App';
