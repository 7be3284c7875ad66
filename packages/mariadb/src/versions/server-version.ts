/** Reads and compares the versions of MariaDB. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { OperationError } from '@holdfast/base';
import { killWhenStuck } from '@holdfast/base/liveness';

/** The version of a server, such as `10.11.19`. */
export type ServerVersion = string;

/** The series that Holdfast's tests run against. */
export const TESTED_SERIES: readonly string[] = ['10.11', '11.4', '11.8'];

/** How long `--version` may take, in ms. */
const versionTimeoutMs = 20_000;

/** Only Holdfast's database image has this folder, with one subfolder for each series in it. */
export const SERIES_FOLDER = '/opt/holdfast-mariadb';

/** Extracts the version from `mariadbd --version` or from a version file. Returns undefined if there is none. */
export function parseVersion(text: string): ServerVersion | undefined {
  return /\d+\.\d+\.\d+/.exec(text)?.[0];
}

/** Returns a negative number if the series of `a` (major and minor version) is older than that of `b`. */
export function compareSeries(a: ServerVersion, b: ServerVersion): number {
  const [major = 0, minor = 0] = a.split('.').map(Number);
  const [otherMajor = 0, otherMinor = 0] = b.split('.').map(Number);
  return major - otherMajor || minor - otherMinor;
}

/** Returns the major and minor version, such as `10.11`. */
export function seriesOf(version: ServerVersion): string {
  return version.split('.', 2).join('.');
}

/**
 * Runs the program to get its version.
 * @param searchPath where to find a program that is not given by its path
 */
export async function programVersion(program: string, searchPath?: string): Promise<ServerVersion> {
  const options = searchPath === undefined ? {} : { env: { PATH: searchPath } };
  const running = promisify(execFile)(program, ['--no-defaults', '--version'], options);
  killWhenStuck(running.child, versionTimeoutMs);
  const { stdout } = await running.catch((error: Error & { stdout?: string }) => {
    // mariadb-upgrade exits with 1 after it has printed its version.
    if (error.stdout === undefined || error.stdout === '') throw error;
    return { stdout: error.stdout };
  });
  // The output begins with the program's path, which may contain a version too.
  const version = parseVersion(stdout.replace(/^.*? (?:Ver|from) /, ''));
  if (version === undefined) throw new OperationError(`${program} did not report its version: ${stdout}`);
  return version;
}
