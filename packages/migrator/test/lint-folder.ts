/** The folder for the lint tests' shadows, which spend much of their time waiting for files. */

import { mkdtemp, rm, statfs } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after } from 'node:test';

const memory = '/dev/shm';
const enoughBytes = 2 ** 30;

/** Returns a new folder, in memory if there is enough space. It is removed after the calling file's tests. */
export async function lintFolder(): Promise<string> {
  const folder = await mkdtemp(join((await hasRoom()) ? memory : tmpdir(), 'holdfast-lint-test-'));
  after(() => rm(folder, { recursive: true, force: true }));
  return folder;
}

async function hasRoom(): Promise<boolean> {
  try {
    const { bavail, bsize } = await statfs(memory);
    return bavail * bsize >= enoughBytes;
  } catch {
    // Not every system has it.
    return false;
  }
}
