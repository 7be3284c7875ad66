/** Lists and reads the files below a folder while an application changes them. No link is ever followed. */
import {
  closeSync,
  constants,
  fstatSync,
  lstatSync,
  openSync,
  readdirSync,
  readlinkSync,
  type Stats,
} from 'node:fs';
import { lstat, open, readlink, realpath, type FileHandle } from 'node:fs/promises';
import { setImmediate } from 'node:timers/promises';
import { errorCode } from '@holdfast/base';
import { isReserved, type FileEntry } from './file-entry.ts';
import type { FolderWatch } from './folder-watch.ts';

const { O_RDONLY, O_NOFOLLOW, O_NONBLOCK, O_DIRECTORY } = constants;
const READ_BYTES = 256 * 1024;
/** A scan looks at this many names in one go. */
const BATCH = 64;
/** A scan lets other work run after `slice` ms. A batch that takes `slow` ms has waited for a disk or a network. */
const TIMING = { slice: 20, slow: 12 } as const;
/** After two slow batches, this many are looked at in parallel. */
const PARALLEL_BATCHES = 16;
/** Linux allows 4,096 bytes, which must include the folder in which a restore works. */
const MAX_PATH_BYTES = 3_500;
const NOT_ASCII = /[\x80-\xff]/;

export function bytePath(folder: string, path: string): Buffer {
  return Buffer.concat([Buffer.from(folder), Buffer.from(path === '' ? '' : `/${path}`, 'latin1')]);
}

/** Yields the entries in batches, in the order of `comparePaths`. */
export async function* scanFolder(root: string, watch?: FolderWatch): AsyncGenerator<FileEntry[], void> {
  await using folder = await open(root, O_RDONLY | O_DIRECTORY);
  yield* new Scan(root, watch).walk(folder.fd, '');
}

/**
 * An `lstat` that the kernel has cached costs several times as much CPU in the thread pool as in this thread. So a scan blocks, in short
 * slices, and uses the pool only while the file system is slow.
 */
class Scan {
  readonly #root: string;
  readonly #watch: FolderWatch | undefined;
  #pausedAt = performance.now();
  #slowBatches = 0;
  #parallelBatches = 0;

  constructor(root: string, watch: FolderWatch | undefined) {
    this.#root = root;
    this.#watch = watch;
  }

  /** Folders and links are read through their open parent, so replacing one of its parents by a link leads nowhere else. */
  async *walk(folder: number, path: string): AsyncGenerator<FileEntry[], void> {
    const here = `/proc/self/fd/${folder}`;
    this.#watch?.add(here);
    const names = readdirSync(here, 'latin1')
      .filter((name) => path !== '' || !isReserved(name))
      .sort();
    const prefix = path === '' ? '' : `${path}/`;
    // Its ctime is read after its names, so it is never older than they are.
    const stats = fstatSync(folder);
    this.#watch?.inspect(stats);
    yield [entryOf('folder', path, stats)];
    for (let start = 0; start < names.length; start += BATCH) {
      const found = await this.#describe(here, prefix, names.slice(start, start + BATCH));
      let batch: FileEntry[] = [];
      for (const entry of found.filter((one) => one !== undefined))
        if (entry.kind === 'folder') {
          yield batch;
          batch = [];
          yield* this.#descend(bytePath(here, entry.path.slice(prefix.length)), entry);
        } else batch.push(entry);
      yield batch;
    }
  }

  async *#descend(folder: Buffer, entry: FileEntry): AsyncGenerator<FileEntry[], void> {
    const child = openFolder(folder);
    if (typeof child === 'string') return yield [{ ...entry, kind: child }];
    try {
      yield* this.walk(child, entry.path);
    } finally {
      closeSync(child);
    }
  }

  async #describe(here: string, prefix: string, names: string[]): Promise<(FileEntry | undefined)[]> {
    if (this.#parallelBatches > 0) {
      this.#parallelBatches -= 1;
      return Promise.all(names.map((name) => describe(bytePath(here, name), prefix + name, this.#watch)));
    }
    const began = performance.now();
    const entries = names.map((name) => this.#describeNow(here, prefix + name, name));
    const ended = performance.now();
    // On a busy machine, one batch may be slow only because this process had to wait for a CPU.
    this.#slowBatches = ended - began > TIMING.slow ? this.#slowBatches + 1 : 0;
    if (this.#slowBatches > 1) {
      this.#parallelBatches = PARALLEL_BATCHES;
      this.#slowBatches = 0;
    }
    if (ended - this.#pausedAt > TIMING.slice) {
      await setImmediate();
      this.#pausedAt = performance.now();
    }
    return entries;
  }

  /** The way through /proc would double the cost. Attributes that a link has led astray do no harm, because `openFile` checks the path. */
  #describeNow(here: string, path: string, name: string): FileEntry | undefined {
    if (path.length > MAX_PATH_BYTES) return unknownEntry('unreadable', path);
    try {
      const stats = lstatSync(NOT_ASCII.test(path) ? bytePath(this.#root, path) : `${this.#root}/${path}`);
      this.#watch?.inspect(stats);
      return described(path, stats, stats.isSymbolicLink() && readlinkSync(bytePath(here, name), 'latin1'));
    } catch (error) {
      return unknownEntry(whyUnknown(error), path);
    }
  }
}

function openFolder(folder: Buffer): number | 'vanished' | 'unreadable' {
  try {
    return openSync(folder, O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
  } catch (error) {
    return whyUnknown(error);
  }
}

/** @returns undefined for a socket, a pipe or a device */
export async function describe(
  file: Buffer,
  path: string,
  watch?: FolderWatch,
): Promise<FileEntry | undefined> {
  if (path.length > MAX_PATH_BYTES) return unknownEntry('unreadable', path);
  try {
    const stats = await lstat(file);
    watch?.inspect(stats);
    return described(path, stats, stats.isSymbolicLink() && (await readlink(file, 'latin1')));
  } catch (error) {
    return unknownEntry(whyUnknown(error), path);
  }
}

function described(path: string, stats: Stats, target: string | false): FileEntry | undefined {
  if (target !== false) return { ...entryOf('link', path, stats), target };
  if (stats.isFile()) return entryOf('file', path, stats);
  return stats.isDirectory() ? entryOf('folder', path, stats) : undefined;
}

/** Opens a regular file that is really at this path, and not behind a link. */
export async function openFile(root: string, path: string): Promise<FileHandle | 'vanished' | 'unreadable'> {
  const file = bytePath(await realpath(root), path);
  // Opening a pipe that has taken the file's place would otherwise block.
  const handle = await open(file, O_RDONLY | O_NOFOLLOW | O_NONBLOCK).catch(whyUnknown);
  if (typeof handle === 'string') return handle;
  const real = await readlink(`/proc/self/fd/${handle.fd}`, 'buffer');
  if (real.equals(file) && (await handle.stat()).isFile()) return handle;
  await handle.close();
  return 'vanished';
}

/** The stream closes the file. */
export function contentOf(file: FileHandle, size: number): AsyncIterable<Uint8Array> {
  return file.createReadStream({ end: Math.max(0, size - 1), highWaterMark: Math.min(size + 1, READ_BYTES) });
}

function entryOf(kind: FileEntry['kind'], path: string, stats: Stats): FileEntry {
  const { mode, uid, gid, size, mtimeMs, ctimeMs, birthtimeMs } = stats;
  // A file system without birth times reports 0 or the ctime.
  const created = birthtimeMs > 0 && birthtimeMs !== ctimeMs ? birthtimeMs : Math.min(mtimeMs, ctimeMs);
  return {
    kind,
    path,
    mode: mode & 0o7777,
    uid,
    gid,
    modified: Math.floor(mtimeMs),
    changed: Math.floor(ctimeMs),
    created: Math.floor(created),
    size: kind === 'file' ? size : 0,
  };
}

export function unknownEntry(kind: 'vanished' | 'unreadable', path: string): FileEntry {
  return { kind, path, mode: 0, uid: 0, gid: 0, modified: 0, changed: 0, created: 0, size: 0 };
}

/** Any other error, such as one of the disk, must fail the snapshot. */
function whyUnknown(error: unknown): 'vanished' | 'unreadable' {
  const code = errorCode(error) ?? '';
  if (['ENOENT', 'ENOTDIR', 'ELOOP', 'EINVAL', 'ENXIO', 'ESTALE'].includes(code)) return 'vanished';
  if (['EACCES', 'EPERM', 'ENAMETOOLONG'].includes(code)) return 'unreadable';
  throw error;
}
