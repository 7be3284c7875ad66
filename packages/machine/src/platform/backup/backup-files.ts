/** What backups keep in the state folder. */
import { join } from 'node:path';
import { BACKUP } from '../processes/process-record.ts';
import type { StateFolder } from '../state/state-folder.ts';

/** The name of the generated secret from which the age key is derived. */
export const KEY_SEED = `${BACKUP}/key`;

export interface BackupFiles {
  /** It has the other files, and the scratch data of restores. */
  readonly folder: string;
  /** The last report of the backup process. */
  readonly report: string;
  /** The random part of this installation's id. */
  readonly writer: string;
  /** What tells this installation from its clones. */
  readonly claim: string;
  /** The last request for a promotion. */
  readonly promotion: string;
  /** The location that this installation last wrote to. */
  readonly location: string;
  /** In a staging copy: the location of the original's archive. */
  readonly original: string;
  /** The services that a restore needs stopped. */
  readonly stopped: string;
  readonly socket: string;
}

export function backupFiles({ root, sockets }: StateFolder): BackupFiles {
  const folder = join(root, BACKUP);
  return {
    folder,
    report: join(folder, 'report.json'),
    writer: join(folder, 'writer'),
    claim: join(folder, 'claim.json'),
    promotion: join(folder, 'promotion.json'),
    location: join(folder, 'location'),
    original: join(folder, 'original'),
    stopped: join(folder, 'stopped.json'),
    socket: join(sockets, `${BACKUP}.sock`),
  };
}
