/** Compares the latest snapshot of each volume with the live files, by content. */
import { createHash } from 'node:crypto';
import { withoutGarbage } from '@holdfast/base/files';
import { counted } from '@holdfast/base/text';
import type { Archive } from '../archive/archive.ts';
import type { Work } from '../restore/work.ts';
import { isKnown, isUntouched, pathText, type FileEntry } from '../volumes/files/file-entry.ts';
import { joined, mapAhead, OpenFolders, type Pair } from '../volumes/files/listings.ts';
import { entriesIn } from '../volumes/files/pieces.ts';
import type { VolumeFiles } from '../volumes/files/volume-files.ts';
import type { Snapshot } from '../volumes/snapshots/snapshot-format.ts';
import { listingOf, listSnapshots, readSnapshot } from '../volumes/snapshots/snapshots.ts';
import { FILES_AT_ONCE } from '../volumes/snapshots/store-file.ts';

export interface VolumesComparison {
  /** The files that are equal, and those that have changed since the snapshot, which it need not have. */
  equal: number;
  changed: number;
  /** The first few differences. */
  readonly differing: { readonly volume: string; readonly text: string }[];
  /** What could not be compared, one clause each. */
  readonly uncompared: string[];
}

type Outcome = 'equal' | 'changed' | 'no file' | 'unreadable' | { readonly text: string };

interface Placed extends Pair {
  /** The folder that it is in, if that has had the same names since well before the snapshot. */
  readonly settledIn: FileEntry | undefined;
}

const MOST_NAMED = 20;
/** The longest time for which a file system gives changes the same ctime, in ms. */
const COARSEST_TICK_MS = 2_000;

export async function compareVolumes(archive: Archive, work: Work): Promise<VolumesComparison> {
  const result: VolumesComparison = { equal: 0, changed: 0, differing: [], uncompared: [] };
  const snapshots = await listSnapshots(archive);
  for (const volume of await work.installation.volumes.list(work.signal)) {
    const last = snapshots.get(volume)?.at(-1);
    if (last === undefined) result.uncompared.push(`the volume ${volume} has no snapshot yet`);
    else await compareVolume(archive, await readSnapshot(archive, last), result, work);
  }
  return result;
}

async function compareVolume(
  archive: Archive,
  snapshot: Snapshot,
  result: VolumesComparison,
  work: Work,
): Promise<void> {
  const { volume, owner } = snapshot;
  const { installation, progress, signal } = work;
  await using files = await installation.volumes.open(volume, { purpose: 'snapshot', owner, signal });
  const pairs = joined(listingOf(archive, snapshot), entriesIn(files.scan({ tree: 'live' })));
  let unreadable = 0;
  for await (const outcome of mapAhead(placed(pairs, snapshot), FILES_AT_ONCE, (pair) =>
    outcomeOf(files, pair),
  )) {
    signal.throwIfAborted();
    if (outcome === 'equal' || outcome === 'changed') result[outcome] += 1;
    else if (outcome === 'unreadable') unreadable += 1;
    else if (outcome !== 'no file' && result.differing.length < MOST_NAMED)
      result.differing.push({ volume, ...outcome });
    progress(`comparing the volume ${volume}: ${counted(result.equal, 'file')} so far`);
  }
  if (unreadable > 0)
    result.uncompared.push(`${counted(unreadable, 'name')} in the volume ${volume} cannot be read`);
}

async function* placed(
  pairs: AsyncIterable<Pair>,
  { startedAt, clockOffset = 0 }: Snapshot,
): AsyncGenerator<Placed, void> {
  const folders = new OpenFolders<{ readonly path: string; readonly settled: FileEntry | undefined }>();
  for await (const pair of pairs) {
    const { path, left, right } = pair;
    const settledIn = path === '' ? undefined : folders.parentOf(path)?.settled;
    if (left?.kind === 'folder' && right !== undefined) {
      const isSettled = isUntouched(left, right) && left.changed < startedAt + clockOffset - COARSEST_TICK_MS;
      folders.enter({ path, settled: isSettled ? right : undefined });
    }
    yield { ...pair, settledIn };
  }
}

async function outcomeOf(files: VolumeFiles, { path, left, right, settledIn }: Placed): Promise<Outcome> {
  if (right?.kind === 'unreadable') return 'unreadable';
  const changed = [left, right].some((entry) => entry?.kind === 'file') ? 'changed' : 'no file';
  // What changes while it is read proves nothing.
  const differs = async (witness: FileEntry | undefined, what: string): Promise<Outcome> =>
    witness !== undefined && isUntouched(witness, await files.stat({ tree: 'live', path: witness.path }))
      ? { text: `${pathText(path) || '.'} ${what}` }
      : changed;
  if (left === undefined) return differs(settledIn, 'is missing from the snapshot');
  if (right === undefined) return differs(isKnown(left) ? settledIn : undefined, 'is only in the snapshot');
  if (!isUntouched(left, right)) return changed;
  const found = await differenceOf(files, left, right);
  return typeof found === 'string' ? found : differs(right, found.text);
}

async function differenceOf(files: VolumeFiles, stored: FileEntry, live: FileEntry): Promise<Outcome> {
  if ((['mode', 'uid', 'gid', 'target'] as const).some((field) => stored[field] !== live[field]))
    return { text: 'has another mode, owner or target' };
  if (live.kind !== 'file') return 'no file';
  const content = await files.read({ tree: 'live', path: live.path, size: live.size });
  if (typeof content === 'string') return content === 'vanished' ? 'changed' : content;
  const hash = createHash('sha256');
  for await (const chunk of withoutGarbage(content)) hash.update(chunk);
  return hash.digest('hex') === stored.sha256 ? 'equal' : { text: 'has other content' };
}
