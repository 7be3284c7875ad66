/** How backups reach the files of volumes: directly on a machine, and through an agent's pod on Kubernetes. */
import type { NamedVolume } from '../../options.ts';
import type { FileEntry } from './file-entry.ts';
import type { WatchState } from './folder-watch.ts';
import type { ScannedPiece } from './pieces.ts';

/** The application's files, those that a restore is preparing, or those that it has swapped out. */
export type Tree = 'live' | 'staged' | 'replaced';

export interface FileQuery {
  readonly tree: Tree;
  readonly path: string;
}

export interface ScanQuery {
  readonly tree: Tree;
  /** The stamps of the pieces whose entries the caller does not need. */
  readonly known?: readonly string[];
  /** Watches the tree from now on, for `watchState`. */
  readonly watches?: boolean | undefined;
}

/** Disposing it removes staged files, and never replaced ones. */
export interface VolumeFiles extends AsyncDisposable {
  /** Lists a tree in the order of `comparePaths`. It follows no link, and leaves out sockets, pipes and devices. */
  scan(query: ScanQuery): AsyncIterable<ScannedPiece>;
  /** Returns what has happened since the last scan that watches began. */
  watchState(): Promise<WatchState>;
  stat(query: FileQuery): Promise<FileEntry>;
  /** It stops at `size`, so that a file which keeps growing has an end. */
  read(
    query: FileQuery & { readonly size: number },
  ): Promise<AsyncIterable<Uint8Array> | 'vanished' | 'unreadable'>;
  /** Returns whether a restore has begun to swap the files and has not finished. */
  isSwapping(): Promise<boolean>;
  /** Creates an empty staged tree. */
  beginRestore(): Promise<void>;
  /** Makes the live tree the staged one, for a replica site, where nothing else uses the volume. */
  beginMirror(): Promise<void>;
  /** Removes a staged name, with everything below it. */
  unstage(entry: FileEntry): Promise<void>;
  /** Stages the live file if it is the same as this one, which then needs no download and no space. */
  reuse(entry: FileEntry): Promise<boolean>;
  stage(entry: FileEntry, content?: AsyncIterable<Uint8Array>): Promise<void>;
  /** Gives a staged folder its mode and time, which has to wait until everything is in it. */
  closeFolder(entry: FileEntry): Promise<void>;
  swap(): Promise<void>;
  /** Marks the swap as finished. */
  endSwap(): Promise<void>;
  /** Returns where the replaced files are within the volume, or null if there are none. */
  replacedFolder(): Promise<string | null>;
  removeReplaced(): Promise<void>;
}

export interface OpenOptions {
  readonly purpose: 'snapshot' | 'restore';
  /** The user who is known to own the files. */
  readonly owner: number | undefined;
  readonly signal: AbortSignal;
}

/** A volume's id is its name, or `NAME.N` for that of instance N. */
export interface Volumes {
  /** Returns the ids of the volumes that exist and are to be backed up. */
  list(signal: AbortSignal): Promise<string[]>;
  /** Returns those that nothing has mounted. Only a platform on which an open volume has a cost needs to tell. */
  unused?(signal: AbortSignal): Promise<readonly string[]>;
  /** For a restore, it creates a volume that is missing. */
  open(id: string, options: OpenOptions): Promise<VolumeFiles>;
  /** Resolves when these services have no instances, and these jobs no run. They start again when the result is disposed, or this process dies. */
  stopServices(services: readonly string[], signal: AbortSignal): Promise<AsyncDisposable>;
}

export interface BackedUpVolume extends NamedVolume {
  /** The services that must not run while a restore swaps its files. */
  readonly stops: readonly string[];
}

export function volumeId(name: string, ordinal?: number): string {
  return ordinal === undefined ? name : `${name}.${ordinal}`;
}

/** Returns the volume and the instance that an id names, if it is one of these. */
export function findVolume<Known extends NamedVolume>(
  volumes: readonly Known[] | undefined,
  id: string,
): { readonly volume: Known; readonly ordinal: number | undefined } | undefined {
  const [, name, ordinal] = /^([^.]+)(?:\.([1-9]\d{0,5}))?$/.exec(id) ?? [];
  const volume = volumes?.find((one) => one.name === name && one.perInstance === (ordinal !== undefined));
  return volume && { volume, ordinal: ordinal === undefined ? undefined : Number(ordinal) };
}
