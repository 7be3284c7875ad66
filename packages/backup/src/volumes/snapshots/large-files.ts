/** Stores large files in the background, so that no snapshot waits for one. Until a file is stored, snapshots have its former version. */
import { messageOf } from '@holdfast/base';
import { isUntouched, pathText, type FileEntry } from '../files/file-entry.ts';
import { unknownEntry } from '../files/read-folder.ts';
import type { VolumeFiles } from '../files/volume-files.ts';
import { CHUNK_BYTES } from './snapshot-format.ts';
import { storeFile, untilNextTick, type SnapshotRequest } from './store-file.ts';

export const LARGE_BYTES: number = 4 * CHUNK_BYTES;
/** A file that keeps changing is read for a fifth of the time at most, and 512 KiB of it are replaced a second. `most` is in ms. */
const REST = { perReading: 4, bytesPerMs: 512, most: 900_000 } as const;

/** Returns the ms that a file is left alone after it was stored. What was appended to it is new data, and does not count. Pure. */
export function restAfter(duration: number, before: readonly string[], after: readonly string[]): number {
  const kept = new Set(after);
  const replaced = before.filter((id) => !kept.has(id)).length * CHUNK_BYTES;
  return Math.min(REST.most, Math.max(duration * REST.perReading, replaced / REST.bytesPerMs));
}

interface LargeFile {
  /** How the last scan that wanted it has found it, and when that scan began. */
  found: FileEntry;
  foundAt: number;
  /** The last version that is in the archive, and a time before which it has every write. */
  stored: FileEntry | undefined;
  storedUntil: number;
  /** The chunks of the upload in progress. It is undefined unless the file is queued. */
  uploading: string[] | undefined;
  restsUntil: number;
}

export class LargeFiles implements AsyncDisposable {
  readonly #files: VolumeFiles;
  readonly #request: SnapshotRequest;
  readonly #over = new AbortController();
  readonly #known = new Map<string, LargeFile>();
  /** Files of similar size share a queue, so a video does not wait for a disk image. */
  readonly #queues = new Map<number, Promise<void>>();
  #scan = { startedAt: 0, previousAt: 0, completeUntil: 0 };
  #failure: string | undefined;
  /** Why an upload has failed between the last scan and the current one, which queues that file again. */
  problem: string | undefined;
  /** The current scan lacks no write to a large file before this time. */
  completeUntil: number = Infinity;
  /** A file has been stored since the last scan began. */
  hasChanges = false;

  constructor(files: VolumeFiles, request: SnapshotRequest) {
    this.#files = files;
    this.#request = request;
  }

  /** The chunks that may not be in a snapshot yet. */
  get chunks(): string[] {
    return [...this.#known.values()].flatMap(({ stored, uploading = [] }) => [
      ...(stored?.chunks ?? []),
      ...uploading,
    ]);
  }

  /**
   * The caller must have stored the result of the scan before.
   * @param completeUntil the archive has every write to the volume before this time
   */
  beginScan(startedAt: number, completeUntil: number): void {
    this.problem = this.#failure;
    this.#failure = undefined;
    for (const [path, { foundAt, uploading, restsUntil }] of this.#known)
      if (foundAt < this.#scan.startedAt && uploading === undefined && restsUntil <= startedAt)
        this.#known.delete(path);
    this.#scan = { startedAt, previousAt: this.#scan.startedAt, completeUntil };
    this.completeUntil = Infinity;
    this.hasChanges = false;
  }

  takes({ size }: FileEntry): boolean {
    return size > LARGE_BYTES;
  }

  /** Returns what a snapshot can say about a file that differs from `known`, which the previous snapshot has. */
  entryOf(found: FileEntry, known: FileEntry | undefined): FileEntry {
    const file = this.#track(found, known);
    const { stored } = file;
    if (stored !== undefined && isUntouched(found, stored)) return { ...stored, ...found };
    this.completeUntil = Math.min(this.completeUntil, file.storedUntil);
    if (file.uploading === undefined && this.#request.now() >= file.restsUntil) this.#enqueue(file);
    return stored ?? unknownEntry('vanished', found.path);
  }

  #track(found: FileEntry, known: FileEntry | undefined): LargeFile {
    const file = this.#known.get(found.path);
    const seen = { found, foundAt: this.#scan.startedAt };
    // The scan before has wanted it too, or is still waiting for it, so what is here is at least as new as `known`.
    if (file !== undefined && (file.foundAt >= this.#scan.previousAt || file.uploading !== undefined))
      return Object.assign(file, seen);
    const stored = known?.kind === 'file' ? known : undefined;
    const { completeUntil: storedUntil } = this.#scan;
    const added = { ...seen, stored, storedUntil, uploading: undefined, restsUntil: file?.restsUntil ?? 0 };
    this.#known.set(found.path, added);
    return added;
  }

  #enqueue(file: LargeFile): void {
    const sizeClass = Math.min(2, Math.floor(Math.log2(file.found.size / LARGE_BYTES) / 4));
    file.uploading = [];
    const queue = (this.#queues.get(sizeClass) ?? Promise.resolve())
      .then(() => this.#store(file))
      .catch((error: unknown) => {
        this.#failure ??= `${pathText(file.found.path)} could not be stored: ${messageOf(error)}`;
        file.uploading = undefined;
      });
    this.#queues.set(sizeClass, queue);
  }

  async #store(file: LargeFile): Promise<void> {
    const { now, onChunk, signal } = this.#request;
    const { found, foundAt, stored } = file;
    const began = now();
    const onRead = (): void => [signal, this.#over.signal].forEach((one) => one.throwIfAborted());
    onRead();
    await untilNextTick([found]);
    const noted = (id: string): ReturnType<NonNullable<typeof onChunk>> => {
      file.uploading?.push(id);
      return onChunk?.(id);
    };
    const { entry } = await storeFile(
      this.#files,
      { tree: 'live', found, stored: stored?.chunks, attempts: 1, onRead },
      { ...this.#request, onChunk: noted },
    );
    if (entry.kind !== 'vanished') {
      file.stored = entry;
      file.storedUntil = foundAt;
    }
    file.restsUntil = now() + restAfter(now() - began, stored?.chunks ?? [], entry.chunks ?? []);
    file.uploading = undefined;
    this.hasChanges = true;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#over.abort();
    await Promise.all(this.#queues.values());
  }
}
