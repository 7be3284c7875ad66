/**
 * Initializes a server's data directory. It is built under a temporary name and renamed when it is complete, so a
 * directory with the final name is always complete, even after a power cut.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, realpath, rename, rm, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { errorCode, OperationError } from '@holdfast/base';
import { syncFolder, syncTree } from '@holdfast/base/files';
import { processLimit } from '@holdfast/base/liveness';
import { requireProgram } from '@holdfast/base/processes';
import { installedZones, timeZoneTables } from '@holdfast/mariadb/installation';

export interface DataFolderOptions {
  /** The data directory. Nothing happens if it exists and is not empty. */
  readonly folder: string;
  /** The directories to search for programs, in the format of PATH. */
  readonly searchPath: string;
  readonly signal: AbortSignal;
}

/** The timeout for creating the system tables, in ms. It usually takes a second. */
const installTimeoutMs = 120_000;

/** How many characters of the installer's output are kept for the error message. */
const keptOutput = 4_000;

/**
 * Creates `folder` with MariaDB's system tables and this system's time zones. It has no test database, and only this OS
 * user or root can log in.
 * @returns whether the directory had to be created
 * @throws UserError if MariaDB is not installed, and OperationError if the installer fails
 */
export async function initialiseDataFolder(options: DataFolderOptions): Promise<boolean> {
  const { signal } = options;
  // An empty directory is replaced, but a symlink to it is kept.
  const folder = await realpath(options.folder).catch(() => options.folder);
  if (existsSync(folder) && (await readdir(folder)).length > 0) return false;
  const installer = requireProgram('mariadb-install-db', options.searchPath);
  requireProgram('mariadbd', options.searchPath);
  const parent = dirname(folder);
  signal.throwIfAborted();
  const unfinished = await unfinishedFolder(folder);
  // In a shared temporary folder, another server's start would delete this one's temporary tables.
  const temporary = await mkdtemp(join(parent, leftoverPrefix(folder)));
  try {
    const zones = await writeTimeZones(temporary);
    await install(installer, installerArguments(unfinished, zones), { ...options, temporary });
    await syncTree(unfinished);
    return await moveIntoPlace(unfinished, folder);
  } finally {
    for (const made of [unfinished, temporary]) await rm(made, { recursive: true, force: true });
  }
}

/** `--user` is left out because it would make the installer change the owner of the system's plugins. */
function installerArguments(folder: string, timeZones: string): string[] {
  return [
    '--no-defaults',
    // Accounts use no host names, so the host name need not resolve.
    '--force',
    '--skip-test-db',
    '--auth-root-socket-user=root',
    `--datadir=${folder}`,
    `--extra-file=${timeZones}`,
  ];
}

/**
 * Without the time zone tables, CONVERT_TZ returns NULL for a named zone. They are filled before there is a binary log,
 * so each server has its own.
 */
async function writeTimeZones(folder: string): Promise<string> {
  const path = join(folder, 'time-zones.sql');
  await writeFile(path, `${timeZoneTables(await installedZones()).join('\n')}\n`);
  return path;
}

async function install(
  installer: string,
  args: readonly string[],
  { signal, searchPath, temporary }: DataFolderOptions & { readonly temporary: string },
): Promise<void> {
  // The script gets its own process group, so that the server that it starts can be killed with it.
  const child = spawn(installer, args, {
    detached: true,
    env: { PATH: searchPath, TMPDIR: temporary },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  using stuck = processLimit(installTimeoutMs, () => child.pid);
  const ended = AbortSignal.any([signal, stuck.signal]);
  let output = '';
  const keep = (chunk: Buffer): void => {
    output = (output + chunk.toString()).slice(-keptOutput);
  };
  child.stdout.on('data', keep);
  child.stderr.on('data', keep);
  const kill = (): void => {
    if (child.pid !== undefined && child.exitCode === null) process.kill(-child.pid, 'SIGKILL');
  };
  ended.addEventListener('abort', kill, { once: true });
  try {
    const [code] = (await once(child, 'close')) as [number | null];
    ended.throwIfAborted();
    if (code !== 0) throw new Error(output.trim() || `it exited with ${code ?? 'a signal'}`);
  } catch (error) {
    signal.throwIfAborted();
    throw new OperationError(`the database's data directory could not be initialized by ${installer}`, {
      cause: error,
    });
  } finally {
    ended.removeEventListener('abort', kill);
  }
}

/** Returns false if another process finished first. Its directory is kept. */
async function moveIntoPlace(unfinished: string, folder: string): Promise<boolean> {
  try {
    await rename(unfinished, folder);
  } catch (error) {
    const code = errorCode(error);
    if (code === 'ENOTEMPTY' || code === 'EEXIST') return false;
    throw new OperationError(`the database's data could not be moved to ${folder}`, { cause: error });
  }
  await syncFolder(dirname(folder));
  return true;
}

function leftoverPrefix(folder: string): string {
  return `${basename(folder)}.unfinished-`;
}

/**
 * Creates an empty staging folder beside `folder`, and removes those of earlier runs. A run that is still in progress
 * loses its folder, fails, and can be repeated.
 */
export async function unfinishedFolder(folder: string): Promise<string> {
  const parent = dirname(folder);
  const prefix = leftoverPrefix(folder);
  await mkdir(parent, { recursive: true, mode: 0o700 });
  for (const name of await readdir(parent))
    if (name.startsWith(prefix)) await rm(join(parent, name), { recursive: true, force: true });
  return mkdtemp(join(parent, prefix));
}

/**
 * Creates an empty folder under `parent` for a server's temporary files. They may not fit in /tmp, and a starting
 * server deletes the files of any other server that shares the folder.
 */
export async function emptyTemporaryFolder(parent: string): Promise<string> {
  const folder = join(parent, 'temporary');
  await rm(folder, { recursive: true, force: true });
  await mkdir(folder, { recursive: true, mode: 0o700 });
  return folder;
}
