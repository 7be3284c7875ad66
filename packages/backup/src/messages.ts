/** What commands tell the user about backups. Pure. */
import { duration, printable, shellWord, timeText } from '@holdfast/base/text';
import { quotedName } from '@holdfast/mariadb/sql';
import type { BackupStatus } from './report.ts';

/** Says in one sentence what can be restored. */
export function restorableSentence(status: BackupStatus, now?: number): string {
  const { site, progress } = status;
  if (site?.role !== 'replica') return windowSentence(status, now);
  return `This is a replica site${progress === undefined ? '' : ` (${progress})`}. See: holdfast site status`;
}

/** Rounds the ends of the window inwards, so that they can be given to `restore`. */
export function restorableTimes(from: number, until: number): readonly [number, number] {
  const first = Math.ceil(from / 1_000) * 1_000;
  const last = Math.floor(until / 1_000) * 1_000;
  return first <= last ? [first, last] : [from, until];
}

function windowSentence({ from, until, gap, progress, inexact }: BackupStatus, now?: number): string {
  if (from === undefined || until === undefined)
    return `Nothing can be restored yet${progress === undefined ? '' : `: ${progress}`}.`;
  const age = now === undefined ? '' : ` (${duration(Math.max(0, now - until))} ago)`;
  const [start, end] = restorableTimes(from, until);
  return `You can restore to any time from ${timeText(start)} to ${timeText(end)}${age}.${gap === undefined ? '' : ` The archive has a gap ${gap}.`}${inexact === undefined ? '' : ` ${inexactSentence(inexact)}`}`;
}

export function inexactSentence({ table, since }: NonNullable<BackupStatus['inexact']>): string {
  return `Until the next base backup has finished, a restore to after ${timeText(since)} may give the table ${printable(table)} other values, which a schema change computed.`;
}

const WHY_OMITTED: Readonly<Record<string, string>> = {
  memory: 'has no rows after a restore, because it uses the MEMORY engine',
  galera:
    'lacks the writes since the base backup after a restore, because Galera logs only those to InnoDB tables',
  csv: 'may lack recent updates and deletes after a restore, because it uses the CSV engine',
  directory:
    'is missing after a restore, because mariadb-backup cannot copy an Aria table with a DATA or INDEX DIRECTORY',
};
/** More would push everything else out of `status`. */
const MOST_OMITTED = 20;

/** Returns one line for each table that a restore cannot bring back. */
export function describeOmitted(
  tables: readonly {
    readonly table: string;
    readonly database?: string | undefined;
    readonly cause: string;
  }[],
  hasFix = true,
): string[] {
  const lines = tables.slice(0, MOST_OMITTED).map(({ table: name, database, cause }) => {
    const parts = database === undefined ? [name] : [database, name];
    const table = parts.join('.');
    const fix = hasFix ? `. Fix: ALTER TABLE ${parts.map(quotedName).join('.')} ENGINE=InnoDB` : '';
    return printable(`the table ${table} ${WHY_OMITTED[cause] ?? 'cannot be restored'}${fix}`);
  });
  const more = tables.length - lines.length;
  return more === 0 ? lines : [...lines, `${more} more of the tables cannot be restored`];
}

/** Returns whether a warning is one of `describeOmitted`. */
export function isOmittedTable(warning: string): boolean {
  return /^(the table |\d+ more of the tables )/.test(warning);
}

export function notBackedUp(app = 'NAME'): string {
  return `the database is not backed up. To turn that on, add to holdfast.yaml: backup: { to: ../${app}-backups }`;
}

export function stagingCopyOf(location: string): string {
  return `this is a staging copy, and ${location} is the original's archive. To back the copy up, give it its own path in backup.to`;
}

export function isStagingCopy(problem: string): boolean {
  return problem.startsWith('this is a staging copy');
}

/** How a problem begins that may pass by itself, such as the wait for a node. */
export const POD_IS_WAITING = 'its pod is waiting';

/** The hold on the migrations of an App that was deployed for a restore. */
export const NOT_RESTORED_YET =
  'the database is empty until a restore has finished. If none is running: holdfast restore --from LOCATION. To start empty instead, remove the annotation holdfast.dev/hold from the App';

/** The hold of an App that was deployed for a restore, onto the volumes of an earlier one. */
export const NOT_REPLACED_YET =
  'a restore is about to replace the database that is here. If none is running: holdfast restore --from LOCATION. To keep this database instead, remove the annotation holdfast.dev/hold from the App';

/** Whether a location has a base backup of the application. */
export type ArchiveFinding =
  | { readonly state: 'empty' | 'backup' }
  | { readonly state: 'unknown'; readonly problem: string };

const NOT_STARTED = 'an empty database is not started';

/**
 * Decides whether a database that has never had data may start. While the store does not respond, it may not: users would write to
 * it, and neither it nor the backup would then have all the data.
 * @param flags point a command at the installation
 * @returns why it may not
 */
export function emptyStartRefusal(to: string, finding: ArchiveFinding, flags = ''): string | undefined {
  if (finding.state === 'empty') return undefined;
  if (finding.state === 'unknown')
    return (
      `${NOT_STARTED}, because it is not known whether ${to} has a backup: ${finding.problem}\n` +
      'Make the store reachable. To start empty without it, remove `backup` from the file for the first start.'
    );
  return (
    `${NOT_STARTED}, because ${to} has a backup of this application.\n` +
    `To bring the data back: holdfast restore --from ${shellWord(to)} --key FILE${flags}\n` +
    'To start empty on purpose, set backup.to to another path. The backup then stays as it is.'
  );
}

export function isEmptyStartRefusal(problem: string | undefined): boolean {
  return problem?.startsWith(NOT_STARTED) === true;
}

/** Follows the problem of a database that has no usable data. */
export function restoreAdvice(flags: string): string {
  return `To go back to the backup instead: holdfast restore --to latest${flags}`;
}

export const UNSAVED_KEY =
  'the backup key exists only here, and without it a restore cannot bring the secrets back';

export function saveKeyAdvice(app: string, flags = ''): string {
  return `Save it, and keep it somewhere else: holdfast backup key${flags} > ~/${app}-backup-key.txt`;
}

export const NO_SITE =
  'this application has one site. Add `site: {}` under `backup` in holdfast.yaml, and release that at the primary site first';

/** A drain of its node does this to a volume for a while. */
export const VOLUME_IS_AWAY = 'waiting for a volume to come back';
