/** Reads and writes snapshots. A listing is stored in chunks too, so a snapshot costs only the pieces that have changed. */
import { OperationError, sha256 } from '@holdfast/base';
import { printable } from '@holdfast/base/text';
import { unlessDamaged, type Archive } from '../../archive/archive.ts';
import { comparePaths, entryLine, parseEntry, type FileEntry, type Listing } from '../files/file-entry.ts';
import { OpenFolders } from '../files/listings.ts';
import { inPieces, stampOf, sumOf, totalsOf, type Totals } from '../files/pieces.ts';
import { readChunk, writeChunk, type ChunkTarget } from './chunks.ts';
import {
  chunkName,
  snapshotIn,
  snapshotName,
  SNAPSHOTS,
  snapshotSchema,
  type Snapshot,
  type SnapshotRef,
  type StoredPiece,
} from './snapshot-format.ts';

/** Returns the snapshots of each volume, oldest first. */
export async function listSnapshots({ store }: Archive): Promise<Map<string, SnapshotRef[]>> {
  const found: SnapshotRef[] = [];
  for await (const name of store.list(SNAPSHOTS)) {
    const ref = snapshotIn(name);
    if (ref !== undefined) found.push(ref);
  }
  return Map.groupBy(found, ({ volume }) => volume);
}

export interface VolumeSummary {
  readonly volume: string;
  readonly snapshots: number;
  /** The times of the first and the last snapshot. */
  readonly from: number;
  readonly until: number;
  /** What the last one has, unless it is damaged. */
  readonly files: number | undefined;
  readonly bytes: number | undefined;
}

export async function summarizeSnapshots(archive: Archive): Promise<VolumeSummary[]> {
  const summaries = [...(await listSnapshots(archive))].map(async ([volume, all]) => {
    const from = all[0]?.time ?? 0;
    const until = all.at(-1)?.time ?? 0;
    const { files, bytes } =
      (await readSnapshot(archive, { volume, time: until }).catch(unlessDamaged)) ?? {};
    return { volume, snapshots: all.length, from, until, files, bytes };
  });
  return (await Promise.all(summaries)).toSorted((a, b) => (a.volume < b.volume ? -1 : 1));
}

/** @throws DamagedArchive */
export async function readSnapshot(archive: Archive, ref: SnapshotRef): Promise<Snapshot> {
  const snapshot = await archive.note(snapshotName(ref), snapshotSchema);
  if (snapshot === undefined) throw archive.damaged(snapshotName(ref), 'is missing');
  return snapshot;
}

export async function writeSnapshot(archive: Archive, snapshot: Snapshot): Promise<void> {
  // A snapshot that was read has its note's digest, which the schema leaves out.
  if (!(await archive.createNote(snapshotName(snapshot), snapshotSchema.parse(snapshot))))
    throw new OperationError(`${snapshotName(snapshot)} exists already`);
}

/**
 * Every entry is inside a folder that came before it, so none can be reached through a link.
 * @throws DamagedArchive
 */
export async function* listingOf(archive: Archive, snapshot: Snapshot): AsyncGenerator<FileEntry, void> {
  const folders = new OpenFolders<FileEntry>();
  let last: string | undefined;
  for (const piece of snapshot.listing)
    for (const entry of await readPiece(archive, piece)) {
      const { path, kind } = entry;
      const fits =
        last === undefined
          ? path === ''
          : comparePaths(last, path) < 0 && folders.parentOf(path) !== undefined;
      if (!fits) throw archive.damaged(chunkName(piece.chunk), `has the misplaced path ${shown(path)}`);
      if (kind === 'folder') folders.enter(entry);
      last = path;
      yield entry;
    }
}

async function textOf(archive: Archive, piece: StoredPiece): Promise<string> {
  const content = await readChunk(archive, piece.chunk);
  if (sha256(content) === piece.sha256) return content.toString('latin1');
  throw archive.damaged(chunkName(piece.chunk), 'is truncated or altered');
}

/** Returns the chunks of a piece's files. Retention reads thousands of pieces, and this is several times as fast as parsing them. */
export async function chunksIn(archive: Archive, piece: StoredPiece): Promise<string[]> {
  return (await textOf(archive, piece)).match(/(?<=[ ,])[0-9a-f]{40}(?=[,\n])/g) ?? [];
}

export async function readPiece(archive: Archive, piece: StoredPiece): Promise<FileEntry[]> {
  const name = chunkName(piece.chunk);
  const lines = (await textOf(archive, piece)).split('\n').slice(0, -1);
  return lines.map((line) => {
    const entry = parseEntry(line);
    if (entry !== undefined) return entry;
    throw archive.damaged(
      name,
      `has a path that would lead out of the volume, or a malformed line: ${shown(line)}`,
    );
  });
}

function shown(text: string): string {
  return printable(text.slice(0, 300));
}

/** A piece with an unreadable name gets no stamp, so that every scan reports that name. */
export async function writePiece(target: ChunkTarget, entries: readonly FileEntry[]): Promise<StoredPiece> {
  const content = Buffer.from(entries.map(entryLine).join(''), 'latin1');
  const stamp = entries.some(({ kind }) => kind === 'unreadable') ? undefined : stampOf(entries);
  return { chunk: await writeChunk(target, content), sha256: sha256(content), stamp };
}

export async function writeListing(
  archive: Archive,
  entries: Listing,
): Promise<Totals & Pick<Snapshot, 'listing'>> {
  const batches = async function* (): AsyncGenerator<FileEntry[], void> {
    for await (const entry of entries) yield [entry];
  };
  const listing: StoredPiece[] = [];
  const totals: Totals[] = [];
  for await (const piece of inPieces(batches())) {
    listing.push(await writePiece({ archive }, piece));
    totals.push(totalsOf(piece));
  }
  return { listing, ...sumOf(totals) };
}
