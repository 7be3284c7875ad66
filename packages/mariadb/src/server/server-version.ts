/**
 * Decides which MariaDB may use a data directory. An older server can damage the data, and MariaDB itself detects only some of
 * these cases. A newer one converts the data for good, so the user must ask for that. A package manager that installs it has not.
 */
import { execFile } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { OperationError, UserError } from '@holdfast/base';
import { requireProgram } from '@holdfast/base/processes';
import { listed } from '@holdfast/base/text';

/** The version of a server, such as `10.11.19`. */
export type ServerVersion = string;

/** The series that Holdfast's tests run against. */
export const TESTED_SERIES: readonly string[] = ['10.11', '11.4', '11.8'];

/** How long `--version` may take, in ms. */
const versionTimeoutMs = 20_000;

export const versionFile = 'mariadb-version';

/** Only Holdfast's database image has this folder, with one subfolder for each series in it. */
export const SERIES_FOLDER = '/opt/holdfast-mariadb';

/** The version files that MariaDB's own tools leave in a data directory, under their old and new names. */
const toolFiles = ['mysql_upgrade_info', 'mariadb_upgrade_info'];
/** The file in which mariadb-backup describes a clone, under its old and new name. */
const cloneFiles = ['xtrabackup_info', 'mariadb_backup_info'];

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
  const { stdout } = await promisify(execFile)(program, ['--no-defaults', '--version'], {
    timeout: versionTimeoutMs,
    ...(searchPath === undefined ? {} : { env: { PATH: searchPath } }),
  }).catch((error: Error & { stdout?: string }) => {
    // mariadb-upgrade exits with 1 after it has printed its version.
    if (error.stdout === undefined || error.stdout === '') throw error;
    return { stdout: error.stdout };
  });
  // The output begins with the program's path, which may contain a version too.
  const version = parseVersion(stdout.replace(/^.*? (?:Ver|from) /, ''));
  if (version === undefined) throw new OperationError(`${program} did not report its version: ${stdout}`);
  return version;
}

/** Returns the version whose system tables a data directory has: that of its installer, last upgrade or donor. */
export function dataVersion(data: string): ServerVersion | undefined {
  return newest([
    ...toolFiles.map((name) => parseVersion(textOf(join(data, name)))),
    ...cloneFiles.map((name) => /^server_version = (\d+\.\d+\.\d+)/m.exec(textOf(join(data, name)))?.[1]),
  ]);
}

/** Returns the newest version that has used the data in the `data` subfolder of a server's folder. */
export function lastUsedVersion(folder: string): ServerVersion | undefined {
  return newest([parseVersion(textOf(join(folder, versionFile))), dataVersion(join(folder, 'data'))]);
}

function newest(versions: readonly (ServerVersion | undefined)[]): ServerVersion | undefined {
  return versions.filter((version) => version !== undefined).toSorted((a, b) => compareSeries(b, a))[0];
}

function textOf(file: string): string {
  return existsSync(file) ? readFileSync(file, 'utf8') : '';
}

/**
 * @param what names the data in the message
 * @throws UserError if `version` is of an older series than the one that has `used` the data
 */
export function refuseDowngrade(what: string, used: ServerVersion | undefined, version: ServerVersion): void {
  if (used !== undefined && compareSeries(used, version) > 0)
    throw new UserError(
      `${what} was last used by MariaDB ${used}, this is ${version}: ` +
        `an older server can damage it. Use MariaDB ${seriesOf(used)} or newer`,
    );
}

/**
 * @param what names the data in the message
 * @param upgradeTo `database.upgradeTo`, if the file sets it
 * @throws UserError for a downgrade, and for an upgrade to any series other than `upgradeTo`
 */
export function checkSeries(
  what: string,
  used: ServerVersion | undefined,
  version: ServerVersion,
  upgradeTo: string | undefined,
): void {
  refuseDowngrade(what, used, version);
  const series = seriesOf(version);
  if (used === undefined || seriesOf(used) === series || upgradeTo === series) return;
  const caveats = [
    ...(existsSync(SERIES_FOLDER) ? [`The image lacks ${seriesOf(used)}. `] : []),
    ...(TESTED_SERIES.includes(series) ? [] : [`Holdfast is tested with ${listed(TESTED_SERIES)}. `]),
  ];
  throw new UserError(
    `${what} was last used by MariaDB ${used}, this is ${version}. ${caveats.join('')}` +
      `An upgrade cannot be undone. Use MariaDB ${seriesOf(used)} again, or convert the data with ` +
      `database.upgradeTo: "${series}" in holdfast.yaml`,
  );
}

/**
 * Checks the installed MariaDB against the data in a server's folder, and records nothing.
 * @throws the errors of `checkSeries`
 */
export async function checkInstalled(
  folder: string,
  searchPath: string,
  upgradeTo: string | undefined,
): Promise<void> {
  const version = await programVersion(requireProgram('mariadbd', searchPath));
  checkSeries(`the data in ${folder}`, lastUsedVersion(folder), version, upgradeTo);
}

/**
 * Records in `folder` that `version` now uses the data in its `data` subfolder.
 * @throws the errors of `checkSeries`
 */
export async function claimData(folder: string, version: ServerVersion, upgradeTo?: string): Promise<void> {
  checkSeries(`the data in ${folder}`, lastUsedVersion(folder), version, upgradeTo);
  await writeFile(join(folder, versionFile), `${version}\n`, { mode: 0o600 });
}
