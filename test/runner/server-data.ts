/** Creates MariaDB's system tables once per run. Every test server starts from a copy. */
import { mkdtemp, mkdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { initialiseDataFolder } from '@holdfast/mariadb-ha/testing';

/** @returns the folder, for HOLDFAST_TEST_DATA */
export async function makeServerData(root: string, signal: AbortSignal): Promise<string> {
  const caches = join(root, 'node_modules', '.cache');
  const folder = join(caches, 'holdfast-server-data');
  await mkdir(caches, { recursive: true });
  const next = await mkdtemp(`${folder}-`);
  try {
    const searchPath = process.env['PATH'] ?? '';
    await initialiseDataFolder({ folder: join(next, 'data'), searchPath, signal });
    await rm(folder, { recursive: true, force: true });
    await rename(join(next, 'data'), folder);
  } finally {
    await rm(next, { recursive: true, force: true });
  }
  return folder;
}
