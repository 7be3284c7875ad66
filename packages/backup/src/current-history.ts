/** Reads an archive for a command, after the backup process has written what it has. */
import { messageOf } from '@holdfast/base';
import { History } from './archive/history.ts';
import { backupProcess, NoBackupProcess } from './archiver/control.ts';
import { withProgress } from './archiver/show-progress.ts';
import { openArchive, type ArchiveSource } from './installation.ts';
import type { Work } from './restore/work.ts';

export interface FromArchive {
  /** Without it, this is the installation's own archive. */
  readonly source?: ArchiveSource | undefined;
}

export async function currentHistory(request: FromArchive, work: Work): Promise<History> {
  await flushOwn(request, work);
  return History.read(await openArchive(work.installation, request.source, { work }), ({ message }) =>
    work.warn(`${message}, and is left out`),
  );
}

/** Only a flush that takes longer than this shows its progress. */
const USUAL_FLUSH_MS = 5_000;

/** An idle application's archive is up to a minute old, and a busy one's half a second. */
export async function flushOwn({ source }: FromArchive, work: Work): Promise<void> {
  if (source?.from !== undefined) return;
  await withProgress(backupProcess(work).flush(), work, USUAL_FLUSH_MS).catch((error: unknown) => {
    if (!(error instanceof NoBackupProcess))
      work.warn(`the latest writes are not in the archive: ${messageOf(error)}`);
  });
}
