/** Reads the files that a Flyway container may get from the project, and those around them. */
import { readdir, readFile } from 'node:fs/promises';
import { posix, resolve } from 'node:path';
import { below, type SourceFiles } from './source-files.ts';

const FLYWAY_FILE = /\.(sql|conf|toml|java|kt|jar)$/;
const MOST_ENTRIES = 20_000;

/** Returns the deepest folder that is or has all of the paths. */
export function commonFolder([first = '.', ...others]: readonly string[]): string {
  let folder = posix.join(first, '.');
  for (const path of others)
    while (below(folder, path) === undefined && posix.dirname(folder) !== folder)
      folder = posix.dirname(folder);
  return folder;
}

/**
 * It also reads what lies between the paths, because Holdfast's migrator takes one folder with all that is in it.
 * @param paths what the container mounts or copies, relative to the project
 */
export async function readFlywayFiles(project: string, paths: readonly string[]): Promise<SourceFiles> {
  const own = paths.filter((path) => !/^[/~]/.test(path)).map((path) => path.replace(/[^/]*[*?].*/, ''));
  const files = new Map<string, string>();
  const folders =
    own.length === 0 ? [] : [...new Set([...own.map((path) => posix.join(path, '.')), commonFolder(own)])];
  const read = async (path: string): Promise<void> => {
    if (files.has(path) || !FLYWAY_FILE.test(path)) return;
    const text = path.endsWith('.jar')
      ? ''
      : await readFile(resolve(project, path), 'utf8').catch(() => undefined);
    if (text !== undefined) files.set(path, text);
  };
  let seen = 0;
  for (const folder of folders) {
    await read(folder);
    const entries = await readdir(resolve(project, folder), { withFileTypes: true }).catch(() => []);
    seen += entries.length;
    if (seen > MOST_ENTRIES) break;
    for (const entry of entries.filter(({ name }) => !/^(\.|node_modules$)/.test(name)))
      if (entry.isDirectory()) folders.push(posix.join(folder, entry.name));
      else await read(posix.join(folder, entry.name));
  }
  return files;
}
