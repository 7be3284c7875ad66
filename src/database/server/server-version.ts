/**
 * Prevents a MariaDB downgrade. An older server can damage the data, so it is not started at all. MariaDB itself
 * detects only some of these cases.
 */
import { execFile } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { OperationError, UserError } from '../../base/errors.ts';

/** The version of a server, such as `10.11.19`. */
export type ServerVersion = string;

/** How long `--version` may take, in ms. */
const versionTimeoutMs = 20_000;

const versionFile = 'mariadb-version';

/** The version files that MariaDB's own tools leave in a data directory, under their old and new names. */
const toolFiles = ['mysql_upgrade_info', 'mariadb_upgrade_info'];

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

/** Runs the program to get its version. */
export async function programVersion(program: string): Promise<ServerVersion> {
  const { stdout } = await promisify(execFile)(program, ['--no-defaults', '--version'], {
    timeout: versionTimeoutMs,
  });
  const version = parseVersion(stdout.replace(/^.*\bVer\b/, ''));
  if (version === undefined) throw new OperationError(`${program} did not report its version: ${stdout}`);
  return version;
}

/**
 * Records in `folder` that `version` now uses the data in its `data` subfolder.
 * @throws UserError if a newer series has used it
 */
export async function claimData(folder: string, version: ServerVersion): Promise<void> {
  const files = [join(folder, versionFile), ...toolFiles.map((name) => join(folder, 'data', name))];
  const seen = files.filter(existsSync).map((file) => parseVersion(readFileSync(file, 'utf8')));
  const newer = seen.find((other) => other !== undefined && compareSeries(other, version) > 0);
  if (newer !== undefined) {
    throw new UserError(
      `the data in ${folder} was last used by MariaDB ${newer}, this is ${version}: ` +
        `an older server can damage it. Use MariaDB ${newer.replace(/\.\d+$/, '')} or newer`,
    );
  }
  await writeFile(join(folder, versionFile), `${version}\n`, { mode: 0o600 });
}
