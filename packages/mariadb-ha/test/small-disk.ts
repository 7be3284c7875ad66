/** Gives a member its own disk, which can fill up independently of the others. */
import { execFile } from 'node:child_process';
import { mkdir, open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);

export class SmallDisk implements AsyncDisposable {
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = folder;
  }

  static async at(folder: string, size = '500m'): Promise<SmallDisk> {
    await mkdir(folder, { recursive: true });
    await run('mount', ['-t', 'tmpfs', '-o', `size=${size},mode=0700`, 'tmpfs', folder]);
    return new SmallDisk(folder);
  }

  async fill(): Promise<void> {
    await using file = await open(join(this.#folder, 'something-else'), 'w');
    for (let size = 1_048_576; size >= 512; size /= 2) {
      const block = Buffer.alloc(size);
      while (await file.write(block).then(({ bytesWritten }) => bytesWritten === size, isFull));
    }
  }

  async free(): Promise<void> {
    await rm(join(this.#folder, 'something-else'));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await run('umount', ['--lazy', this.#folder]);
  }
}

function isFull(error: unknown): boolean {
  if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
  return false;
}
