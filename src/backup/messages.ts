/** What commands tell the user about backups. Pure. */
import { duration, timeText } from '../base/format.ts';
import type { BackupStatus } from './report.ts';

/** Says in one sentence what can be restored. */
export function restorableSentence({ from, until, gap, progress }: BackupStatus, now?: number): string {
  if (from === undefined || until === undefined)
    return `Nothing can be restored yet${progress === undefined ? '' : `: ${progress}`}.`;
  const age = now === undefined ? '' : ` (${duration(Math.max(0, now - until))} ago)`;
  // Both times are rounded inwards, so that they can be given to `restore`.
  const [first, last] = [Math.ceil(from / 1_000) * 1_000, Math.floor(until / 1_000) * 1_000];
  const [start, end] = first <= last ? [first, last] : [from, until];
  return `You can restore to any time from ${timeText(start)} to ${timeText(end)}${age}.${gap === undefined ? '' : ` The archive has a gap ${gap}.`}`;
}

export const NO_BACKUP =
  'the database is not backed up. To turn that on, add to holdfast.yaml: backup: { to: ./backups }';

export function stagingCopyOf(location: string): string {
  return `this is a staging copy, and ${location} is the original's archive. To back the copy up, give it its own path in backup.to`;
}

/** The hold on the migrations of an App that was deployed for a restore. */
export const NOT_RESTORED_YET =
  'the database is empty until a restore has finished. If none is running: holdfast restore --from LOCATION. To start empty instead, remove the annotation holdfast.dev/hold from the App';
