/**
 * Upgrades a data directory to a newer MariaDB series, before the real server starts. `mariadb-upgrade` runs against a
 * temporary server without a binary log or Galera, so nothing that it writes can reach another member.
 */
import { createWriteStream, existsSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { OperationError, UserError } from '@holdfast/base';
import { syncTree, writeFileSafely } from '@holdfast/base/files';
import { compareSeries, programVersion, seriesOf, type ServerVersion } from '@holdfast/mariadb/installation';
import { dataVersion } from '../programs/data-version.ts';
import { startTool, type ToolEnvironment } from '../programs/tools.ts';
import { withTemporaryServer } from '../programs/temporary-server.ts';

const TOOL = 'mariadb-upgrade';
/** This file is in the data directory from the start of an upgrade until its server has shut down cleanly. */
const UNFINISHED = 'upgrade-unfinished';

/** Data of an unknown version is upgraded too, because an upgrade can always be repeated. */
export function needsUpgrade(data: string, version: ServerVersion): boolean {
  return existsSync(join(data, UNFINISHED)) || compareSeries(dataVersion(data) ?? '0.0', version) < 0;
}

/** @throws UserError unless the tool that belongs to this server is installed */
export async function requireUpgradeTool(version: ServerVersion, searchPath: string): Promise<void> {
  const found = await programVersion(TOOL, searchPath).catch(() => undefined);
  if (found === undefined || compareSeries(found, version) !== 0)
    throw new UserError(
      `upgrading the data to MariaDB ${seriesOf(version)} needs ${TOOL} of that series, but ` +
        `${found === undefined ? 'it is not in PATH' : `that of ${found} comes first in PATH`}. Install it with the server`,
    );
}

/**
 * Returns the option lines that keep the behaviour of the series that initialized the data. Two defaults that an application
 * can see have changed between 11.4 and 11.8:
 * - `utf8mb4` stands for `utf8mb4_uca1400_ai_ci`, and a foreign key cannot join that to a column with the former default.
 * - With `innodb_snapshot_isolation`, changing a row that another transaction has changed since the snapshot fails with error 1020.
 *
 * The system database keeps the collation that it was created with, and a clone includes it, so it tells the two apart.
 */
export function formerDefaults(data: string, version: ServerVersion): string {
  if (compareSeries(version, '11.5') < 0) return '';
  const file = join(data, 'mysql', 'db.opt');
  return existsSync(file) && readFileSync(file, 'utf8').includes('uca1400')
    ? ''
    : 'character-set-collations = ""\nloose-innodb-snapshot-isolation = OFF\n';
}

/**
 * @param data a data directory whose binary log, if it has one, was closed cleanly
 * @throws ToolFailure if the server cannot run on the data, and OperationError if the upgrade fails
 */
export async function upgradeData(
  data: string,
  version: ServerVersion,
  environment: ToolEnvironment,
  signal: AbortSignal,
): Promise<void> {
  await requireUpgradeTool(version, environment.searchPath);
  await writeFileSafely(join(data, UNFINISHED), '');
  const log = join(dirname(data), `${TOOL}.log`);
  // The list of cached pages is kept for the real server.
  const pool = 'innodb-buffer-pool-load-at-startup = OFF\ninnodb-buffer-pool-dump-at-shutdown = OFF\n';
  const server = { data, options: pool + formerDefaults(data, version), isDisposable: false };
  await withTemporaryServer(server, environment, signal, async ({ socketPath }) => {
    const args = [
      '--no-defaults',
      '--force',
      '--skip-ssl',
      `--socket=${socketPath}`,
      `--tmpdir=${environment.scratch}`,
    ];
    const { child, done } = startTool([TOOL, ...args], environment, signal);
    child.stdout?.pipe(createWriteStream(log, { mode: 0o600 }).on('error', () => child.stdout?.resume()));
    await done.catch((cause: unknown) => {
      throw new OperationError(`the data could not be upgraded to MariaDB ${version} (see ${log})`, {
        cause,
      });
    });
  });
  await syncTree(data);
  await rm(join(data, UNFINISHED));
}
