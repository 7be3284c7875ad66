/**
 * Decides which MariaDB may use a data directory. An older server can damage the data, and MariaDB itself detects only some of
 * these cases. A newer one converts the data for good, so the user must ask for that: installing it is not enough.
 */
import { existsSync } from 'node:fs';
import { rename, rm, symlink } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { UserError } from '@holdfast/base';
import { requireProgram } from '@holdfast/base/processes';
import { listed } from '@holdfast/base/text';
import {
  compareSeries,
  parseVersion,
  programsFor,
  programVersion,
  SERIES_FOLDER,
  seriesOf,
  TESTED_SERIES,
  type ServerVersion,
} from '@holdfast/mariadb/installation';

/** In a server's folder: the link to the programs that are used for its data. */
const LINK = 'programs';

/** Returns a search path that follows `selectSeries` for a server's folder, whose data may be replaced while the path is in use. */
export function pathForFolder(searchPath: string, folder: string): string {
  return existsSync(SERIES_FOLDER) ? `${join(folder, LINK)}${delimiter}${searchPath}` : searchPath;
}

/** Chooses the programs for the data in a server's folder. @throws the errors of `chooseSeries` */
export async function selectSeries(
  folder: string,
  {
    used = lastUsedVersion(folder),
    upgradeTo,
  }: { readonly used?: ServerVersion | undefined; readonly upgradeTo?: string | undefined } = {},
): Promise<void> {
  if (!existsSync(SERIES_FOLDER)) return;
  const programs = programsFor(used, upgradeTo);
  const link = join(folder, LINK);
  if (programs === undefined) return rm(link, { force: true });
  await rm(`${link}.new`, { force: true });
  await symlink(programs, `${link}.new`);
  await rename(`${link}.new`, link);
}

/** Call it between moving the data away and installing other data, which would otherwise be converted to the former's series. */
export async function forgetSeries(folder: string): Promise<void> {
  if (existsSync(SERIES_FOLDER)) await rm(join(folder, versionFile), { force: true });
}

export const versionFile = 'mariadb-version';

/** The version files that MariaDB's own tools leave in a data directory, under their old and new names. */
const toolFiles = ['mysql_upgrade_info', 'mariadb_upgrade_info'];

/** The file in which mariadb-backup describes a clone, under its old and new name. */
const cloneFiles = ['xtrabackup_info', 'mariadb_backup_info'];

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
