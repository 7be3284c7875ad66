/** Restores volumes beside their present files. Until the swap, killing this process changes nothing. */
import { messageOf, OperationError } from '@holdfast/base';
import { counted, listed, megabytes } from '@holdfast/base/text';
import type { Archive } from '../archive/archive.ts';
import { WrongKey } from '../archive/sealing.ts';
import type { Work } from '../restore/work.ts';
import {
  comparePaths,
  isKnown,
  isUntouched,
  pathText,
  type FileEntry,
  type Listing,
} from './files/file-entry.ts';
import { asOf, joined, mapAhead, OpenFolders, type Pair } from './files/listings.ts';
import { entriesIn } from './files/pieces.ts';
import type { VolumeFiles } from './files/volume-files.ts';
import type { VolumeChoice, VolumesPlan } from './plan-volumes.ts';
import { storedContent } from './snapshots/chunks.ts';
import type { Snapshot, SnapshotRef } from './snapshots/snapshot-format.ts';
import {
  listingOf,
  listSnapshots,
  readSnapshot,
  writeListing,
  writeSnapshot,
} from './snapshots/snapshots.ts';
import { FILES_AT_ONCE } from './snapshots/store-file.ts';
import { previousOf, storeTree } from './snapshots/take-snapshot.ts';

export interface VolumesRequest extends VolumesPlan {
  /** The time that the database is restored to. */
  readonly time: number;
  /** The present files are those of the archive's own installation, so the archive gets them. */
  readonly isUndoable: boolean;
}

export interface RestoreOutcome {
  /** The time of the replaced database's last state. */
  readonly undo: number;
  /** This installation goes on writing to the archive. */
  readonly continues: boolean;
}

interface Staged {
  readonly volume: string;
  readonly files: VolumeFiles;
  readonly sources: readonly Snapshot[];
  readonly listing: () => AsyncIterable<FileEntry>;
}

/** Call its methods in their order. Disposing it removes staged files, and starts the stopped services. */
export class VolumeRestore implements AsyncDisposable {
  readonly #archive: Archive;
  readonly #request: VolumesRequest | undefined;
  readonly #work: Work;
  readonly #staged: Staged[] = [];
  #stopped: AsyncDisposable | undefined;
  readonly #opened: VolumeFiles[] = [];
  /** Only the database's swap is still to come before that of the files. */
  #isPending = false;

  constructor(archive: Archive, request: VolumesRequest | undefined, work: Work) {
    this.#archive = archive;
    this.#request = request;
    this.#work = work;
  }

  async stage(): Promise<void> {
    const { restored = [], time = 0 } = this.#request ?? {};
    for (const choice of restored) await this.#stageOne(choice, time).catch(unchanged(choice.volume));
  }

  async #stageOne(choice: VolumeChoice, time: number): Promise<void> {
    const archive = this.#archive;
    const { installation, progress, signal } = this.#work;
    const { volume } = choice;
    const { sources, listing } = await chosenFiles(archive, choice, time);
    progress(`opening the volume ${volume}`);
    const owner = sources.findLast((one) => one.owner !== undefined)?.owner;
    const files = await installation.volumes.open(volume, { purpose: 'restore', owner, signal });
    this.#opened.push(files);
    await files.beginRestore();
    const staged = { volume, files, sources, listing };
    await this.#fill(staged, []);
    this.#staged.push(staged);
  }

  /** Stages whatever `present` lacks. A folder is created before the files in it are begun. */
  async #fill({ volume, files, listing }: Staged, present: Listing): Promise<void> {
    const { progress, signal } = this.#work;
    const missing = async function* (): AsyncGenerator<FileEntry, void> {
      for await (const pair of joined(listing(), present)) {
        signal.throwIfAborted();
        if (pair.left === undefined || isStaged(pair)) continue;
        if (pair.left.kind === 'file') yield pair.left;
        else await files.stage(pair.left);
      }
    };
    const stage = async (entry: FileEntry): Promise<number> => {
      if (!(await files.reuse(entry)))
        await files.stage(entry, storedContent(this.#archive, entry)).catch(naming(entry));
      return entry.size;
    };
    let count = 0;
    let bytes = 0;
    for await (const size of mapAhead(missing(), FILES_AT_ONCE, stage)) {
      count += 1;
      bytes += size;
      progress(`restoring the volume ${volume}: ${counted(count, 'file')}, ${megabytes(bytes)}`);
    }
  }

  /** A reused file is a hard link, so one that the application has written to since is staged again. */
  async prepareSwap(): Promise<void> {
    const { installation, progress, signal } = this.#work;
    const { stops = [] } = this.#request ?? {};
    if (stops.length > 0) {
      progress(`stopping ${listed(stops)}`);
      this.#stopped = await installation.volumes.stopServices(stops, signal);
    }
    for (const staged of this.#staged)
      await this.#fill(staged, entriesIn(staged.files.scan({ tree: 'staged' })))
        .then(() => closeFolders(staged))
        .catch(unchanged(staged.volume));
    this.#isPending = this.#staged.length > 0;
  }

  /** The database is restored by now, so an interrupt does not stop this. */
  async swap(): Promise<void> {
    this.#isPending = false;
    for (const { volume, files } of this.#staged)
      await files.swap().catch((error: unknown) => {
        throw new OperationError(
          `the database is restored, but the volume ${volume} is not: ${messageOf(error)}. No file is lost. Run the restore again`,
        );
      });
    await this.#release(this.#stopped);
    this.#stopped = undefined;
  }

  async finish({ undo, continues }: RestoreOutcome): Promise<void> {
    const { warn } = this.#work;
    const known = await listSnapshots(this.#archive).catch(() => undefined);
    // Snapshots wait for the end of a swap, so no volume's is put off until another's files are archived.
    for (const staged of this.#staged) {
      if (continues)
        await this.#recordRestored(staged).catch((error: unknown) =>
          warn(
            `the archive does not know that ${staged.volume} is restored: ${messageOf(error)}. Run: holdfast backup now`,
          ),
        );
      await staged.files.endSwap();
    }
    for (const staged of this.#staged) {
      const { volume, files } = staged;
      const previous = known?.get(volume)?.at(-1);
      const folder = await files.replacedFolder();
      if (folder === null) continue;
      const isArchived =
        continues && (await this.#archiveReplaced(staged, previous, undo).catch(() => false));
      if (isArchived) await files.removeReplaced().catch(() => warn(leftIn(volume, folder)));
      else warn(leftIn(volume, folder));
    }
  }

  /** A later restore must not combine snapshots from before and after this one. */
  async #recordRestored(staged: Staged): Promise<void> {
    const { volume, sources } = staged;
    const stored = await writeListing(this.#archive, inPlace(staged));
    const keys = [...new Set(sources.map((source) => source.keys))].join();
    const time = this.#archive.clock.now();
    const about = { volume, startedAt: time, time, keys, changing: 0, restored: true } as const;
    await writeSnapshot(this.#archive, { ...about, ...stored });
  }

  /**
   * The replaced files get the time that undoes the restore. The archive is about to have the only copy of those that differ from the
   * restored ones, so their chunks are checked.
   * @returns whether the archive has all of them
   */
  async #archiveReplaced(staged: Staged, last: SnapshotRef | undefined, undo: number): Promise<boolean> {
    if (this.#request?.isUndoable !== true) return false;
    const archive = this.#archive;
    const { volume, files } = staged;
    const { progress, signal } = this.#work;
    await using restored = inPlace(staged);
    let twin: FileEntry | undefined;
    // A file that was reused is a hard link to its restored twin, whose content the restore has checked.
    const isUnchanged = async (found: FileEntry, known: FileEntry): Promise<boolean> => {
      while (twin === undefined || comparePaths(twin.path, found.path) < 0) {
        const next = await restored.next();
        if (next.done === true) return false;
        twin = next.value;
      }
      const isTwin = twin.path === found.path && isUntouched(found, twin);
      return isTwin && twin.sha256 === known.sha256;
    };
    const source = { tree: 'replaced', previous: await previousOf(archive, last), isUnchanged } as const;
    const request = { archive, volume, repairs: true, now: () => archive.clock.now(), progress, signal };
    const { problem, snapshot } = await storeTree(files, source, request);
    await writeSnapshot(archive, { ...snapshot, startedAt: undo, time: undo });
    return problem === undefined && snapshot.changing === 0;
  }

  /** The volumes are released first, because an instance may start on another node. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#isPending)
      this.#work.warn('the volumes are as they were. To restore them, run the restore again');
    for (const held of [...this.#opened, this.#stopped]) await this.#release(held);
  }

  async #release(held: AsyncDisposable | undefined): Promise<void> {
    await Promise.resolve(held?.[Symbol.asyncDispose]()).catch((error: unknown) =>
      this.#work.warn(`cleaning up after the restore failed: ${messageOf(error)}`),
    );
  }
}

/** Returns the files that a volume had at a time, and the snapshots that they are from. */
export async function chosenFiles(
  archive: Archive,
  { volume, earlier, later }: VolumeChoice,
  time: number,
): Promise<Pick<Staged, 'sources' | 'listing'>> {
  const read = (at: number): Promise<Snapshot> => readSnapshot(archive, { volume, time: at });
  const base = earlier === undefined ? [] : [await read(earlier)];
  const additions = await Promise.all(later.map(read));
  const listing = async function* (): AsyncGenerator<FileEntry, void> {
    let merged: Listing = base[0] === undefined ? [] : listingOf(archive, base[0]);
    for (const next of additions)
      merged = asOf(time + (next.clockOffset ?? 0), merged, listingOf(archive, next));
    for await (const entry of merged) if (isKnown(entry)) yield entry;
  };
  return { sources: [...base, ...additions], listing };
}

/** Yields the restored files with the times that they have in the volume, so that the next snapshot need not read them. */
async function* inPlace({ files, listing }: Staged): AsyncGenerator<FileEntry, void> {
  for await (const { left, right } of joined(listing(), entriesIn(files.scan({ tree: 'live' })))) {
    if (left === undefined) continue;
    const isInPlace =
      right?.kind === left.kind && right.size === left.size && right.modified === left.modified;
    yield isInPlace ? { ...left, changed: right.changed, created: right.created } : left;
  }
}

function isStaged({ path, left: expected, right: present }: Pair): boolean {
  if (path === '') return true;
  if (expected?.kind !== 'file') return present !== undefined;
  return present?.size === expected.size && present.modified === expected.modified;
}

/** The volume's own folder keeps its attributes, which the platform has set. */
async function closeFolders({ files, listing }: Staged): Promise<void> {
  const folders = new OpenFolders<FileEntry>();
  for await (const entry of listing()) {
    for (const ended of folders.advanceTo(entry.path)) await files.closeFolder(ended);
    if (entry.kind === 'folder' && entry.path !== '') folders.enter(entry);
  }
  for (const ended of folders.advanceTo('')) await files.closeFolder(ended);
}

function naming({ path }: FileEntry): (error: unknown) => never {
  return (error) => {
    throw error instanceof WrongKey ? error : new OperationError(`${pathText(path)}: ${messageOf(error)}`);
  };
}

function unchanged(volume: string): (error: unknown) => never {
  return (error) => {
    if (error instanceof WrongKey) throw error;
    throw new OperationError(
      `the volume ${volume} could not be restored, and nothing was changed: ${messageOf(error)}. To restore only the database, add --skip-volumes`,
    );
  };
}

export function leftIn(volume: string, folder: string): string {
  return `the former files of the volume ${volume} stay in its folder ${folder}. Delete that when you no longer need them`;
}
