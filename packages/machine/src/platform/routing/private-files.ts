/**
 * Remembers the archives and dumps that Holdfast has written outside the state folder, and makes the router refuse
 * requests for them. Commands write dumps while no controller runs, so each has a note of its own and needs no reload.
 */
import { existsSync } from 'node:fs';
import { mkdir, readdir } from 'node:fs/promises';
import { basename, dirname, join, relative, resolve } from 'node:path';
import * as z from 'zod';
import { shortDigest } from '@holdfast/base';
import { readIfThere, removeFile, replaceFile, unlessMissing, writeJson } from '@holdfast/base/files';
import { RouterUnreachable, RuntimeSocket } from '@holdfast/base/haproxy';
import { PRIVATE_PATHS_FILE, privatePatterns } from '@holdfast/router/config';
import { routerSocket, type StateFolder } from '../state/state-folder.ts';

/** A file is noted before it is created, so a note stays for this many ms whether or not the file exists. */
const CREATED_WITHIN = 3_600_000;

const noteSchema = z.object({
  kind: z.enum(['archive', 'dump']),
  /** The paths that it has, or will have once it is complete. The last is its final one. */
  paths: z.array(z.string()),
  notedAt: z.number(),
});

export type PrivateFile = Omit<z.infer<typeof noteSchema>, 'notedAt'>;

/** Call it before the file is written. It stays hidden for as long as it exists. */
export async function hideFromRouter(state: StateFolder, file: PrivateFile): Promise<void> {
  const patterns = await writePrivatePaths(state, file);
  await replacePatterns(new RuntimeSocket(routerSocket(state)), patterns);
}

async function replacePatterns(socket: RuntimeSocket, patterns: readonly string[]): Promise<void> {
  try {
    const [, version] = /created: (\d+)/.exec(await socket.ask(`prepare map ${PRIVATE_PATHS_FILE}`)) ?? [];
    // An HAProxy that has not loaded the file gets it with its next reload.
    if (version === undefined) return;
    const target = `map @${version} ${PRIVATE_PATHS_FILE}`;
    for (const pattern of patterns) await socket.tell(`add ${target} ${pattern.replaceAll('\\', '\\\\')}`);
    await socket.tell(`commit ${target}`);
  } catch (error) {
    // One that is not running starts from the file.
    if (!(error instanceof RouterUnreachable)) throw error;
  }
}

/** Writes the patterns that HAProxy starts from, and returns them. It forgets the files that have been deleted. */
export async function writePrivatePaths(state: StateFolder, added?: PrivateFile): Promise<string[]> {
  const appFolder = dirname(state.root);
  const notes = join(state.root, 'private-files');
  const files: PrivateFile[] = [];
  for (const name of (await readdir(notes).catch(unlessMissing)) ?? []) {
    const text = name.endsWith('.json') ? await readIfThere(join(notes, name)) : undefined;
    if (text === undefined) continue;
    const file = noteSchema.parse(JSON.parse(text));
    const isNew = Date.now() - file.notedAt < CREATED_WITHIN;
    if (isNew || file.paths.some((path) => existsSync(resolve(appFolder, path)))) files.push(file);
    else await removeFile(join(notes, name));
  }
  if (added !== undefined) {
    // Relative paths stay true when the application's folder is moved or copied.
    const paths = added.paths.map((path) => relative(appFolder, path));
    await mkdir(notes, { recursive: true, mode: 0o700 });
    await writeJson(join(notes, `${shortDigest(paths.at(-1) ?? '')}.json`), {
      ...added,
      paths,
      notedAt: Date.now(),
    });
    files.push(added);
  }
  const namesOf = (kind: PrivateFile['kind']): string[] =>
    files
      .filter((file) => file.kind === kind)
      .map(({ paths }) => basename(resolve(appFolder, paths.at(-1) ?? '')));
  const patterns = privatePatterns({ archives: namesOf('archive'), dumps: namesOf('dump') });
  await replaceFile(join(state.routing, PRIVATE_PATHS_FILE), `${patterns.join('\n')}\n`);
  return patterns;
}

/** Returns undefined without backups, and for a bucket. */
export function archiveAt(location: string | undefined): PrivateFile | undefined {
  return location?.startsWith('/') === true ? { kind: 'archive', paths: [location] } : undefined;
}
