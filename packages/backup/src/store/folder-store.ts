/** Keeps objects as files. A hard link gives a complete file its name, and fails if that name is taken, also on NFS. */
import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { link, mkdir, open, readdir, rm, rmdir, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { errorCode, OperationError } from '@holdfast/base';
import { isMissing, syncFolder, unlessMissing } from '@holdfast/base/files';
import type { ObjectStore, WriteOptions } from './object-store.ts';

const UNFINISHED = 'unfinished';
/** An unfinished file that has not grown for this many ms belongs to a process that was killed. */
const ABANDONED_AFTER = 3_600_000;
const CHUNK_BYTES = 512 * 1024;

export class FolderStore implements ObjectStore {
  readonly location: string;
  #isPrepared = false;

  constructor(folder: string) {
    this.location = folder;
  }

  async create(
    name: string,
    content: Uint8Array | AsyncIterable<Uint8Array>,
    { signal }: WriteOptions = {},
  ): Promise<boolean> {
    await this.#prepare();
    const file = join(this.location, name);
    const draft = join(this.location, UNFINISHED, randomUUID());
    try {
      await writeFile(draft, content, { mode: 0o600, flush: true, signal });
      const made = await mkdir(dirname(file), { recursive: true, mode: 0o700 });
      await link(draft, file);
      if (made !== undefined) for (const folder of new Set([made, dirname(made)])) await syncFolder(folder);
      await syncFolder(dirname(file));
      return true;
    } catch (error) {
      if (errorCode(error) === 'EEXIST') return false;
      if (!isMissing(error) || existsSync(dirname(draft))) throw error;
      throw disappeared(this.location);
    } finally {
      await rm(draft, { force: true });
    }
  }

  /** This runs only once, so that a folder which is deleted or unmounted later is an error, and is not silently begun again. */
  async #prepare(): Promise<void> {
    if (this.#isPrepared) return;
    const drafts = join(this.location, UNFINISHED);
    // The folder is often inside a repository.
    if ((await mkdir(this.location, { recursive: true, mode: 0o700 })) !== undefined)
      await writeFile(join(this.location, '.gitignore'), '*\n');
    await mkdir(drafts, { recursive: true, mode: 0o700 });
    for (const name of await readdir(drafts)) {
      const { mtimeMs = Infinity } = (await stat(join(drafts, name)).catch(unlessMissing)) ?? {};
      if (Date.now() - mtimeMs > ABANDONED_AFTER) await rm(join(drafts, name), { force: true });
    }
    this.#isPrepared = true;
  }

  async read(name: string): Promise<AsyncIterable<Uint8Array> | undefined> {
    const file = await open(join(this.location, name)).catch(unlessMissing);
    if (file === undefined) return undefined;
    const { size } = await file.stat();
    return file.createReadStream({ highWaterMark: Math.min(size + 1, CHUNK_BYTES) });
  }

  async has(name: string): Promise<boolean> {
    return (await stat(join(this.location, name)).catch(unlessMissing)) !== undefined;
  }

  async *list(folder: string, after = ''): AsyncGenerator<string, void> {
    const found =
      (await readdir(join(this.location, folder), { withFileTypes: true }).catch(unlessMissing)) ?? [];
    for (const entry of found.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
      const name = `${folder}/${entry.name}`;
      if (!entry.isDirectory()) {
        if (name > after) yield name;
      } else if (name > after || after.startsWith(`${name}/`)) yield* this.list(name, after);
    }
  }

  async remove(name: string): Promise<void> {
    await rm(join(this.location, name), { force: true });
    // Only an empty folder is removed, and never one that `create` may be about to use.
    if (name.split('/').length > 2) await rmdir(dirname(join(this.location, name))).catch(() => undefined);
  }
}

export function disappeared(folder: string): OperationError {
  return new OperationError(
    `${folder} has disappeared. Bring it back, or begin a new archive there: holdfast backup now --take-over`,
  );
}
