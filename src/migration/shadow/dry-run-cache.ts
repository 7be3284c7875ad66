/**
 * Caches dry runs on disk, each under a hash of all its inputs. Files have mode 0600 in a folder with mode 0700. An
 * unreadable entry is recomputed, and the oldest are evicted when there are too many.
 */

import { mkdir, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { sha256 } from '../../base/digest.ts';
import type { DryRun } from './dry-run.ts';

/** Increment this when the file format or the content of a fingerprint changes. */
const format = 2;
const maxEntries = 50;

/** Returns the cache key for `parts`, which must be serializable as JSON. */
export function cacheKey(parts: unknown): string {
  return sha256(JSON.stringify([format, parts]));
}

/** Returns the cached dry run, or undefined if it is missing or unreadable. */
export async function readDryRun(folder: string, key: string): Promise<DryRun | undefined> {
  try {
    const { steps, end } = JSON.parse(await readFile(fileOf(folder, key), 'utf8')) as {
      steps: DryRun['steps'];
      end: [string, string][];
    };
    return { steps, end: new Map(end) };
  } catch {
    // A missing, truncated or foreign file is just a cache miss.
    return undefined;
  }
}

/** Stores a dry run. A full or read-only disk is not an error, and nothing is cached then. */
export async function writeDryRun(folder: string, key: string, { steps, end }: DryRun): Promise<void> {
  const path = fileOf(folder, key);
  const unfinished = `${path}.${process.pid}`;
  try {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    await writeFile(unfinished, JSON.stringify({ steps, end: [...end] }), { mode: 0o600 });
    await rename(unfinished, path);
    await removeOldest(folder);
  } catch {
    await rm(unfinished, { force: true }).catch(() => undefined);
  }
}

async function removeOldest(folder: string): Promise<void> {
  const names = (await readdir(folder)).filter((name) => name.endsWith('.json'));
  if (names.length <= maxEntries) return;
  const files = await Promise.all(
    names.map(async (name) => ({ path: join(folder, name), at: (await stat(join(folder, name))).mtimeMs })),
  );
  const oldest = files.toSorted((a, b) => a.at - b.at).slice(0, files.length - maxEntries);
  for (const { path } of oldest) await rm(path, { force: true });
}

function fileOf(folder: string, key: string): string {
  return join(folder, `${key}.json`);
}
