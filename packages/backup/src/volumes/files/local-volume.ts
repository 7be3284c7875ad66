/** A volume that this process has as a folder. A restore works inside it, because only there can files be renamed into place. */
import { createHash, randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { link, mkdir, readdir, realpath, rename, rm, rmdir, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { errorCode, OperationError } from '@holdfast/base';
import { syncFolder, withoutGarbage } from '@holdfast/base/files';
import { isSafePath, parentOf, WORK_FOLDER, type FileEntry } from './file-entry.ts';
import { FolderWatch, type WatchState } from './folder-watch.ts';
import { inPieces, stampOf, totalsOf, type ScannedPiece } from './pieces.ts';
import { bytePath, contentOf, describe, openFile, scanFolder, unknownEntry } from './read-folder.ts';
import type { FileQuery, ScanQuery, Tree, VolumeFiles } from './volume-files.ts';
import { createEntry, finishFolder, removeTree, swapEntries } from './write-folder.ts';

/** This file is in a work folder while the volume may have files of both states. */
const SWAPPING = 'swapping';

export class LocalVolume implements VolumeFiles {
  readonly #root: string;
  /** A web server may serve the volume, so the name cannot be guessed. */
  readonly #work: string;
  #isRestoring = false;
  #isMirror = false;
  #watch: FolderWatch | undefined;

  constructor(root: string) {
    this.#root = root;
    this.#work = join(root, WORK_FOLDER + randomUUID());
  }

  #folder(tree: Tree): string {
    return tree === 'live' ? this.#root : join(this.#work, tree);
  }

  async *scan({ tree, known, watches = false }: ScanQuery): AsyncGenerator<ScannedPiece, void> {
    const stamps = new Set(known);
    this.#watch?.[Symbol.dispose]();
    this.#watch = watches ? new FolderWatch() : undefined;
    for await (const entries of inPieces(scanFolder(this.#folder(tree), this.#watch))) {
      const stamp = stampOf(entries);
      const about = { stamp, names: entries.length, ...totalsOf(entries) };
      yield stamps.has(stamp) ? about : { ...about, entries };
    }
  }

  async watchState(): Promise<WatchState> {
    return (await this.#watch?.state()) ?? 'blind';
  }

  async stat({ tree, path }: FileQuery): Promise<FileEntry> {
    return (await describe(bytePath(this.#folder(tree), path), path)) ?? unknownEntry('vanished', path);
  }

  async read({ tree, path, size }: Parameters<VolumeFiles['read']>[0]): ReturnType<VolumeFiles['read']> {
    const file = await openFile(this.#folder(tree), path);
    return typeof file === 'string' ? file : contentOf(file, size);
  }

  async isSwapping(): Promise<boolean> {
    return (await this.#workFolders()).some((folder) => existsSync(join(folder, SWAPPING)));
  }

  async #workFolders(): Promise<string[]> {
    return (await readdir(this.#root, { withFileTypes: true }))
      .filter((one) => one.isDirectory() && one.name.startsWith(WORK_FOLDER))
      .map(({ name }) => join(this.#root, name));
  }

  async beginRestore(): Promise<void> {
    this.#isRestoring = true;
    for (const folder of await this.#workFolders()) await discardStaged(folder);
    await mkdir(this.#folder('staged'), { recursive: true, mode: 0o700 });
  }

  async beginMirror(): Promise<void> {
    this.#isMirror = true;
  }

  async unstage(entry: FileEntry): Promise<void> {
    await removeTree(await this.#stagedPath(entry));
  }

  async reuse(entry: FileEntry): Promise<boolean> {
    const live = await this.stat({ tree: 'live', path: entry.path });
    const keys = ['kind', 'size', 'modified', 'mode', 'uid', 'gid'] as const;
    if (keys.some((key) => live[key] !== entry[key])) return false;
    const source = bytePath(this.#root, entry.path);
    const staged = await this.#stagedPath(entry);
    await rm(staged, { force: true });
    // Some file systems have no hard links. The check reads the link, in case the live file is replaced meanwhile.
    await link(source, staged).catch(() => undefined);
    const content = await this.read({ tree: 'staged', path: entry.path, size: Infinity });
    if (typeof content === 'string') return false;
    const hash = createHash('sha256');
    for await (const chunk of withoutGarbage(content)) hash.update(chunk);
    return hash.digest('hex') === entry.sha256;
  }

  async stage(entry: FileEntry, content?: AsyncIterable<Uint8Array>): Promise<void> {
    await createEntry(await this.#stagedPath(entry), entry, content).catch((error: unknown) => {
      if (errorCode(error) !== 'ENOSPC' && errorCode(error) !== 'EDQUOT') throw error;
      throw new OperationError(
        'the volume has no room for the restored files beside the present ones; enlarge it',
      );
    });
  }

  async closeFolder(entry: FileEntry): Promise<void> {
    await finishFolder(await this.#stagedPath(entry), entry);
  }

  /** @throws OperationError unless the path stays inside the staged tree, without passing a link */
  async #stagedPath({ path }: FileEntry): Promise<Buffer> {
    const staged = join(
      await realpath(this.#root),
      ...(this.#isMirror ? [] : [basename(this.#work), 'staged']),
    );
    const parent = bytePath(staged, parentOf(path));
    if (isSafePath(path) && (await realpath(parent, 'buffer')).equals(parent)) return bytePath(staged, path);
    throw new OperationError(`the path ${JSON.stringify(path)} would lead out of the volume`);
  }

  async swap(): Promise<void> {
    const staged = this.#folder('staged');
    const replaced = this.#folder('replaced');
    await writeFile(join(this.#work, SWAPPING), '');
    await mkdir(replaced, 0o700);
    for (const folder of [staged, this.#work]) await syncFolder(folder);
    swapEntries(this.#root, staged, replaced);
    for (const folder of [replaced, this.#root]) await syncFolder(folder);
  }

  /** This also ends the swap of an earlier restore that was killed. */
  async endSwap(): Promise<void> {
    for (const folder of await this.#workFolders()) await rm(join(folder, SWAPPING), { force: true });
  }

  async replacedFolder(): Promise<string | null> {
    const names = await readdir(this.#folder('replaced'));
    return names.length === 0 ? null : `${basename(this.#work)}/replaced`;
  }

  removeReplaced(): Promise<void> {
    return removeTree(Buffer.from(this.#folder('replaced')));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#watch?.[Symbol.dispose]();
    if (this.#isRestoring) await discardStaged(this.#work);
  }
}

/** The rename comes first, so that a restore which is still running fails, and does not swap in half a tree. */
async function discardStaged(work: string): Promise<void> {
  const discarded = join(work, 'discarded');
  await removeTree(Buffer.from(discarded));
  await rename(join(work, 'staged'), discarded).catch(() => undefined);
  await removeTree(Buffer.from(discarded));
  for (const empty of [join(work, 'replaced'), work]) await rmdir(empty).catch(() => undefined);
}
