/** Finds the programs that Holdfast runs, including those in folders that an ordinary user's PATH lacks. */
import { accessSync, constants } from 'node:fs';
import { delimiter, isAbsolute, join } from 'node:path';
import { UserError } from './errors.ts';

const SYSTEM_FOLDERS = [
  '/usr/local/sbin',
  '/usr/sbin',
  '/sbin',
  '/usr/local/bin',
  '/usr/bin',
  '/bin',
  '/usr/libexec',
];

/** The Debian package that has each program. */
export const PACKAGES = {
  haproxy: 'haproxy',
  mariadbd: 'mariadb-server',
  'mariadb-install-db': 'mariadb-server',
  'mariadb-backup': 'mariadb-backup',
  zstd: 'zstd',
  xz: 'xz-utils',
  'mariadb-binlog': 'mariadb-client',
  mariadb: 'mariadb-client-core',
  'mariadb-dump': 'mariadb-client',
  tar: 'tar',
  flock: 'util-linux',
} as const;

export type Program = keyof typeof PACKAGES;

/**
 * Returns the program's absolute path, or undefined when it is not installed. Empty and relative entries of
 * `searchPath` are ignored, because they would run whatever is in the working directory.
 */
export function findProgram(
  name: Program,
  searchPath: string,
  systemFolders: readonly string[] = SYSTEM_FOLDERS,
): string | undefined {
  return [...searchPath.split(delimiter).filter((folder) => isAbsolute(folder)), ...systemFolders]
    .map((folder) => join(folder, name))
    .find(isExecutable);
}

/**
 * Returns the program's absolute path.
 * @throws UserError that says how to install it
 */
export function requireProgram(
  name: Program,
  searchPath: string,
  systemFolders: readonly string[] = SYSTEM_FOLDERS,
): string {
  const found = findProgram(name, searchPath, systemFolders);
  if (found !== undefined) return found;
  throw new UserError(`${name} is not installed. Install it: ${installCommand(name)}`);
}

/** Homebrew has all of MariaDB's programs in one formula. */
function installCommand(name: Program): string {
  if (process.platform !== 'darwin') return `apt-get install ${PACKAGES[name]}`;
  return `brew install ${name.startsWith('mariadb') ? 'mariadb' : name}`;
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    // A missing file and a forbidden one are equally unusable.
    return false;
  }
}
