/** Proves that the latest snapshot of each volume can be restored, by reading all of it. */
import { counted } from '../../../base/format.ts';
import { DamagedArchive, type Archive } from '../../archive/archive.ts';
import type { Work } from '../../restore/work.ts';
import { pathText, type FileEntry } from '../files/file-entry.ts';
import { mapAhead } from '../files/listings.ts';
import { findVolume } from '../files/volume-files.ts';
import { storedContent } from './chunks.ts';
import { listingOf, listSnapshots, readSnapshot } from './snapshots.ts';
import { FILES_AT_ONCE } from './store-file.ts';

/**
 * @returns the number of files, or undefined if no volume is backed up
 * @throws DamagedArchive
 */
export async function verifySnapshots(archive: Archive, work: Work): Promise<number | undefined> {
  const { installation, progress, warn, signal } = work;
  const { volumes } = installation.settings;
  if (volumes === undefined) return undefined;
  const check = async (entry: FileEntry): Promise<number> => {
    if (entry.kind !== 'file') return 0;
    try {
      for await (const _ of storedContent(archive, entry)) signal.throwIfAborted();
    } catch (error) {
      // The error ends up in a note that is not encrypted, so only the warning names the file.
      if (error instanceof DamagedArchive) warn(`the file ${pathText(entry.path)} cannot be restored`);
      throw error;
    }
    return 1;
  };
  let files = 0;
  for (const [id, snapshots] of await listSnapshots(archive)) {
    const last = snapshots.at(-1);
    if (last === undefined || findVolume(volumes, id) === undefined) continue;
    const listing = listingOf(archive, await readSnapshot(archive, last));
    for await (const found of mapAhead(listing, FILES_AT_ONCE, check))
      progress(`checking the volume ${id}: ${counted((files += found), 'file')} so far`);
  }
  return files;
}
