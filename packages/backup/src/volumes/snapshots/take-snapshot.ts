/** Stores the files of a volume. What the previous snapshot has is neither read nor written again. */
import { ReadableStream } from 'node:stream/web';
import pLimit from 'p-limit';
import { OperationError, sha256 } from '@holdfast/base';
import { counted, megabytes } from '@holdfast/base/text';
import { unlessDamaged, type Archive } from '../../archive/archive.ts';
import { comparePaths, isUntouched, pathText, type FileEntry } from '../files/file-entry.ts';
import { mapAhead } from '../files/listings.ts';
import { sumOf, totalsOf, type Totals } from '../files/pieces.ts';
import type { Tree, VolumeFiles, Volumes } from '../files/volume-files.ts';
import { keysOf } from './chunks.ts';
import type { LargeFiles } from './large-files.ts';
import {
  snapshotIn,
  snapshotName,
  SNAPSHOTS,
  type Snapshot,
  type SnapshotRef,
  type StoredPiece,
} from './snapshot-format.ts';
import { readPiece, readSnapshot, writePiece, writeSnapshot } from './snapshots.ts';
import { FILES_AT_ONCE, storeFile, untilNextTick, type SnapshotRequest } from './store-file.ts';

export interface TakenSnapshot extends Snapshot {
  /** Names a file that it lacks. The note cannot, because it is not encrypted. */
  readonly problem?: string | undefined;
}

const EMPTY_SHA256 = sha256('');
const PIECES_AT_ONCE = 8;
/** Volumes are stored side by side, so this bounds the memory of all of them. One that hangs cannot take every turn. */
const ALL_VOLUMES = pLimit(FILES_AT_ONCE + 4);

export type SnapshotSummary = Pick<TakenSnapshot, 'volume' | 'time' | 'files' | 'bytes' | 'changing'>;

/** Opens the volume for one snapshot. With `repairs`, it reads every file. */
export async function takeSnapshot(
  volumes: Volumes,
  request: SnapshotRequest & { readonly previous: SnapshotRef | undefined },
): Promise<TakenSnapshot> {
  const { archive, volume, signal } = request;
  const previous = await previousOf(archive, request.previous);
  await using files = await volumes.open(volume, { purpose: 'snapshot', owner: previous?.owner, signal });
  const source = { previous: request.repairs === true ? undefined : previous };
  const { snapshot, problem } = await storeLive(files, source, request);
  await writeUnlessRestored(archive, snapshot, snapshot.startedAt);
  return { ...snapshot, problem };
}

export async function previousOf(
  archive: Archive,
  previous: SnapshotRef | undefined,
): Promise<Snapshot | undefined> {
  return previous && readSnapshot(archive, previous).catch(unlessDamaged);
}

/** @throws OperationError if the volume may have had the files of two states */
export async function storeLive(
  files: VolumeFiles,
  source: Omit<TreeSource, 'tree'>,
  request: SnapshotRequest,
): Promise<StoredTree> {
  await requireSettled(files);
  const stored = await storeTree(files, { ...source, tree: 'live' }, request);
  await requireSettled(files);
  return { ...stored, problem: stored.problem ?? source.large?.problem };
}

async function requireSettled(files: VolumeFiles): Promise<void> {
  if (await files.isSwapping())
    throw new OperationError('a restore has not finished swapping its files. If it was killed, run it again');
}

/** @param since when the scan began */
export async function writeUnlessRestored(
  archive: Archive,
  snapshot: Snapshot,
  since: number,
): Promise<void> {
  const { volume } = snapshot;
  for await (const name of archive.store.list(SNAPSHOTS, snapshotName({ volume, time: since - 1 }))) {
    const ref = snapshotIn(name);
    if (ref?.volume === volume && (await previousOf(archive, ref))?.restored === true)
      throw new OperationError(
        'the snapshot was discarded, because the volume was restored while it was being read',
      );
  }
  await writeSnapshot(archive, snapshot);
}

export interface TreeSource {
  readonly tree: Tree;
  readonly previous: Snapshot | undefined;
  /** Takes the unchanged pieces of the previous listing, and the chunks of its files, on trust. A volume at rest then needs no request. */
  readonly trustsPrevious?: boolean;
  /** Decides whether the previous snapshot's entry may stand in for reading a file. It is called in the order of the paths. */
  readonly isUnchanged?: (found: FileEntry, known: FileEntry) => boolean | Promise<boolean>;
  /** Without it, the snapshot waits for large files too. */
  readonly large?: LargeFiles | undefined;
  readonly watches?: boolean;
}

export interface StoredTree extends Pick<TakenSnapshot, 'problem'> {
  readonly snapshot: Snapshot;
  /** The number of names that the scan has seen. */
  readonly names: number;
}

/** Stores everything but the note. */
export async function storeTree(
  files: VolumeFiles,
  source: TreeSource,
  request: SnapshotRequest,
): Promise<StoredTree> {
  const { archive, volume, now } = request;
  const startedAt = now();
  const keys = keysOf(archive);
  const before = source.previous?.keys === keys ? source.previous.listing : [];
  const trusted = source.trustsPrevious === true ? before : [];
  const indexes = new Map(
    trusted.flatMap(({ stamp }, index) => (stamp === undefined ? [] : [[stamp, index]])),
  );
  const previous = new PreviousListing(archive, before);
  const reader = new TreeReader(files, source, previous, request);
  const listing: StoredPiece[] = [];
  const totals: Totals[] = [];
  // The previous listing is read in order, while the pieces before are still being stored.
  const steps = async function* (): AsyncGenerator<() => Promise<[StoredPiece, Totals]>, void> {
    const { tree, watches } = source;
    for await (const piece of files.scan({ tree, watches, known: [...indexes.keys()] })) {
      reader.names += piece.names;
      const kept = piece.entries === undefined ? previous.skipTo(indexes.get(piece.stamp)) : undefined;
      const compared = await reader.compare(piece.entries ?? []);
      yield async () => (kept === undefined ? reader.store(compared) : [kept, piece]);
    }
  };
  for await (const [piece, total] of mapAhead(steps(), PIECES_AT_ONCE, (step) => step())) {
    listing.push(piece);
    totals.push(total);
  }
  const { names, changing, unreadable } = reader;
  const sum = sumOf(totals);
  const time = now();
  const problem =
    unreadable &&
    `${counted(sum.unreadable, 'file or folder', 'files or folders')} cannot be read, such as ${pathText(unreadable)}`;
  // Files get their times from the wall clock.
  const clockOffset = Date.now() - time;
  return {
    snapshot: { volume, startedAt, time, listing, ...sum, keys, changing, clockOffset },
    names,
    problem,
  };
}

/** Looks paths up in a stored listing, in ascending order. It downloads only the pieces that are not skipped. */
class PreviousListing {
  readonly #archive: Archive;
  readonly #pieces: readonly StoredPiece[];
  #next = 0;
  /** What is left of the current piece, last path first. */
  #entries: FileEntry[] = [];
  isDamaged = false;

  constructor(archive: Archive, pieces: readonly StoredPiece[]) {
    this.#archive = archive;
    this.#pieces = pieces;
  }

  /** A path that it does not find is new. */
  get isComplete(): boolean {
    return this.#pieces.length > 0 && !this.isDamaged;
  }

  /** Returns that piece, and continues after it. */
  skipTo(index = Number.NaN): StoredPiece {
    const piece = this.#pieces[index];
    if (piece === undefined)
      throw new OperationError(
        'the scan reports files as unchanged that the previous snapshot does not list',
      );
    this.#next = index + 1;
    this.#entries = [];
    return piece;
  }

  async find(path: string): Promise<FileEntry | undefined> {
    do {
      this.#entries.length = this.#entries.findLastIndex((entry) => comparePaths(entry.path, path) >= 0) + 1;
    } while (this.#entries.length === 0 && (await this.#readNext()));
    return this.#entries.at(-1)?.path === path ? this.#entries.pop() : undefined;
  }

  /** A damaged piece has no entries, so its files are read again. */
  async #readNext(): Promise<boolean> {
    const piece = this.#pieces[this.#next];
    if (piece === undefined) return false;
    this.#next += 1;
    const entries = await readPiece(this.#archive, piece).catch(unlessDamaged);
    this.isDamaged ||= entries === undefined;
    this.#entries = entries?.toReversed() ?? [];
    return true;
  }
}

interface Compared {
  readonly found: FileEntry;
  readonly known: FileEntry | undefined;
  /** What the new listing says. It is undefined until the file has been read. */
  entry: FileEntry | undefined;
}

class TreeReader {
  readonly #inTurn = pLimit(FILES_AT_ONCE);
  readonly #files: VolumeFiles;
  readonly #source: TreeSource;
  readonly #previous: PreviousListing;
  readonly #request: SnapshotRequest;
  #bytes = 0;
  names = 0;
  changing = 0;
  /** The first path that could not be read. */
  unreadable: string | undefined;

  constructor(files: VolumeFiles, source: TreeSource, previous: PreviousListing, request: SnapshotRequest) {
    this.#files = files;
    this.#source = source;
    this.#previous = previous;
    this.#request = request;
  }

  async compare(scanned: readonly FileEntry[]): Promise<Compared[]> {
    this.#report();
    const compared: Compared[] = [];
    for (const found of scanned) {
      const known = await this.#previous.find(found.path);
      const entry = found.kind === 'file' ? await this.#withoutReading(found, known) : found;
      compared.push({ found, known, entry });
    }
    return compared;
  }

  async store(compared: readonly Compared[]): Promise<[StoredPiece, Totals]> {
    const unread = compared.filter(({ entry }) => entry === undefined);
    if (unread.length > 0) await untilNextTick(compared.map(({ found }) => found));
    const read = async (one: Compared): Promise<void> => {
      one.entry = await this.#inTurn(() => ALL_VOLUMES(() => this.#read(one.found, one.known)));
    };
    for await (const _ of mapAhead(ReadableStream.from(unread), FILES_AT_ONCE, read)) this.#report();
    const entries = compared.map(({ found, entry = found }) => entry);
    this.unreadable ??= entries.find(({ kind }) => kind === 'unreadable')?.path;
    // The new piece may have the very name of one that has turned out to be damaged.
    const repairs = this.#request.repairs === true || this.#previous.isDamaged;
    return [await writePiece({ ...this.#request, repairs }, entries), totalsOf(entries)];
  }

  async #withoutReading(found: FileEntry, known: FileEntry | undefined): Promise<FileEntry | undefined> {
    const { isUnchanged = isUntouched, large } = this.#source;
    if (found.size === 0) return { ...found, sha256: EMPTY_SHA256, chunks: [] };
    if (known?.sha256 !== undefined && (await isUnchanged(found, known))) return { ...known, ...found };
    // A snapshot must not lose a large file that the one before may have had.
    return large?.takes(found) === true && this.#previous.isComplete
      ? large.entryOf(found, known)
      : undefined;
  }

  async #read(found: FileEntry, known: FileEntry | undefined): Promise<FileEntry> {
    const { tree, trustsPrevious } = this.#source;
    const onRead = (bytes: number): void => {
      this.#bytes += bytes;
      this.#report();
    };
    const stored = trustsPrevious === true ? known?.chunks : undefined;
    const file = { tree, found, stored, attempts: 3, onRead };
    const { entry, isSettled } = await storeFile(this.#files, file, this.#request);
    if (!isSettled) this.changing += 1;
    return entry;
  }

  #report(): void {
    const { volume, progress, signal } = this.#request;
    signal.throwIfAborted();
    progress(
      `a snapshot of ${volume} has seen ${counted(this.names, 'file')} and read ${megabytes(this.#bytes)}`,
    );
  }
}
