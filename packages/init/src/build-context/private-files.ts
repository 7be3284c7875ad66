/**
 * Finds what a build context would give away to everyone who can pull the image: state folders, backups, dumps, keys and env files.
 * The whole context counts and not only what `COPY` takes, because a base image may copy more with ONBUILD.
 */
import { accessSync, constants, existsSync } from 'node:fs';
import { open, readFile } from 'node:fs/promises';
import { join, posix } from 'node:path';
import * as zlib from 'node:zlib';
import { orUndefined } from '@holdfast/base';
import { sourcesOf } from '../compose/image-config.ts';
import { contextEntries, ignoreLine, type ContextFolder } from './context-entries.ts';
import { kindByContent, kindByName, kindOfRepository } from './file-kinds.ts';

export interface PrivateFile {
  /** A file or folder, relative to the context. */
  readonly path: string;
  /** What it is, such as "an env file". */
  readonly kind: string;
  /** The line of an ignore file that keeps it out. */
  readonly line: string;
}

export const STATE_LINE = '**/.holdfast';
/** Published packages are nobody's secret, and many have keys and dumps for their tests. */
const DEPENDENCIES = /(^|\/)(node_modules|vendor|site-packages)\/.+\//;
/** The folders of an archive (docs/internals/backup-format.md). */
const ARCHIVE_PARTS = /^(base|log|merged|state|snapshots|chunks|unfinished)$/;
const START_BYTES = 256 * 1024;
/** A start that expands to more than this is not looked into. */
const MOST_EXPANDED_BYTES = 128 * 1024 * 1024;

/**
 * Leaves out what the ignore file lists, and what the Dockerfile names. A wildcard or a parent folder names nothing.
 * @param secrets absolute paths that are private whatever they hold
 */
export async function privateFiles(
  build: ContextFolder,
  secrets: ReadonlySet<string>,
): Promise<PrivateFile[]> {
  const { context } = build;
  const named = await namedByDockerfile(build);
  const folders = new Map<string, string | undefined>();
  const kindOfFolder = (path: string): string | undefined => {
    if (!folders.has(path)) folders.set(path, folderKind(context, path));
    return folders.get(path);
  };
  const found = new Map<string, string>();
  const enters = (folder: string): boolean => isReadable(join(context, folder));
  for await (const { path, entry } of contextEntries(build, enters)) {
    if (!entry.isFile() && entry.name !== '.git') continue;
    const paths = path.split('/').map((_, index, parts) => parts.slice(0, index + 1).join('/'));
    const folder = paths.slice(0, -1).find((one) => kindOfFolder(one) !== undefined);
    if (paths.slice(paths.indexOf(folder ?? path)).some((one) => named.has(one))) continue;
    const kind =
      folder === undefined ? await fileKind(path, { context, secrets, named }) : kindOfFolder(folder);
    if (kind !== undefined) found.set(folder ?? path, kind);
  }
  return [...found].map(([path, kind]) => ({
    path,
    kind,
    line: posix.basename(path) === '.holdfast' ? STATE_LINE : ignoreLine(path),
  }));
}

/** Returns the paths in the context that the Dockerfile's instructions name. */
export async function namedByDockerfile({
  dockerfile,
  target,
  args = {},
}: ContextFolder): Promise<Set<string>> {
  if (dockerfile === undefined) return new Set();
  const sources = sourcesOf(await readFile(dockerfile, 'utf8'), target, args);
  return new Set(sources.map((source) => posix.resolve('/', source).slice(1)));
}

function isReadable(folder: string): boolean {
  return orUndefined(() => accessSync(folder, constants.R_OK | constants.X_OK) ?? true, Error) === true;
}

function folderKind(context: string, path: string): string | undefined {
  const has = (name: string): boolean => existsSync(join(context, path, name));
  if (posix.basename(path) === '.holdfast') return 'a state folder, with passwords and data';
  if (has('ibdata1') || has('PG_VERSION')) return "a database's data folder";
  const isArchive = has('archive.json') && ['base', 'log', 'merged', 'state', 'unfinished'].some(has);
  // The context itself may be the archive.
  const isPart = ARCHIVE_PARTS.test(path) && has('../archive.json');
  return isArchive || isPart ? 'a backup archive' : undefined;
}

interface Scan {
  readonly context: string;
  readonly secrets: ReadonlySet<string>;
  readonly named: ReadonlySet<string>;
}

async function fileKind(path: string, { context, secrets, named }: Scan): Promise<string | undefined> {
  const file = join(context, path);
  if (secrets.has(file)) return kindByName(path) ?? 'a file of variables or secrets';
  if (DEPENDENCIES.test(path)) return undefined;
  if (posix.basename(path) !== '.git')
    return kindByName(path) ?? kindByContent(path, expanded(await startOf(file)).toString('latin1'));
  // In a worktree or a submodule it is only a pointer.
  const read = (name: string): Promise<string> => readFile(join(file, name), 'latin1').catch(() => '');
  return kindOfRepository(
    await read('config'),
    await read('index'),
    (one) => named.has(posix.join(path, '..', one)) || DEPENDENCIES.test(one),
  );
}

/** A file that cannot be read cannot be copied into an image either. */
async function startOf(path: string): Promise<Buffer> {
  const file = await open(path).catch(() => undefined);
  if (file === undefined) return Buffer.alloc(0);
  try {
    const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(START_BYTES));
    return buffer.subarray(0, bytesRead);
  } finally {
    await file.close();
  }
}

/** Decompresses as much as the start of a gzip or zstd file allows. */
function expanded(start: Buffer): Buffer {
  const { Z_SYNC_FLUSH, ZSTD_e_flush } = zlib.constants;
  const magic = start.toString('hex', 0, 4);
  const maxOutputLength = MOST_EXPANDED_BYTES;
  const expand = (): Buffer => {
    if (magic.startsWith('1f8b'))
      return zlib.gunzipSync(start, { finishFlush: Z_SYNC_FLUSH, maxOutputLength });
    if (magic !== '28b52ffd') return start;
    return zlib.zstdDecompressSync(start, { finishFlush: ZSTD_e_flush, maxOutputLength });
  };
  return (orUndefined(expand, Error) ?? start).subarray(0, START_BYTES);
}
