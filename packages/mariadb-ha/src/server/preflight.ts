/**
 * Checks that the installed MariaDB can take over from the running servers, before any of them is touched. A machine
 * runs it when it reads the file, and a cluster in a Job with the desired image.
 */
import { tmpdir } from 'node:os';
import { childrenLimit } from '@holdfast/base/liveness';
import { requireProgram } from '@holdfast/base/processes';
import {
  compareSeries,
  pathForVersion,
  programVersion,
  type ServerVersion,
} from '@holdfast/mariadb/installation';
import { requireUpgradeTool } from './upgrade-data.ts';
import { checkSeries } from '../programs/data-version.ts';
import { checkSettings, type SettingsCheck } from '../settings/check-settings.ts';

export interface Preflight extends SettingsCheck {
  /** The version that last used each server's data, by the server's name. */
  readonly versions: Readonly<Record<string, ServerVersion>>;
  /** `database.upgradeTo`, if the file sets it. */
  readonly upgradeTo?: string | undefined;
}

/** The check takes about a second. */
const TIMEOUT_MS = 120_000;

/** @throws UserError for a downgrade, an untested series, an upgrade without its tool, or wrong settings */
export async function preflight(
  { versions, upgradeTo, ...check }: Preflight,
  defaultPath: string,
): Promise<void> {
  const searchPath = pathForVersion(
    defaultPath,
    Object.values(versions).toSorted(compareSeries).at(-1),
    upgradeTo,
  );
  const version = await programVersion(requireProgram('mariadbd', searchPath));
  for (const [id, used] of Object.entries(versions))
    checkSeries(`the data of ${id}`, used, version, upgradeTo);
  if (Object.values(versions).some((used) => compareSeries(used, version) < 0))
    await requireUpgradeTool(version, searchPath);
  using limit = childrenLimit(TIMEOUT_MS);
  await checkSettings(check, { searchPath, scratch: tmpdir() }, limit.signal);
}
