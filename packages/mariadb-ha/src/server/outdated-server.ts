/** Compares a running server with the desired one, for what only a restart can change. */
import { isDeepStrictEqual } from 'node:util';
import { readIfThere } from '@holdfast/base/files';
import { compareSeries } from '@holdfast/mariadb/installation';
import { lastUsedVersion } from '../programs/data-version.ts';
import { givenSettingsFile } from '../settings/live-settings.ts';
import { restartSettings } from '../settings/restart-settings.ts';
import { readSettings } from '../settings/settings-file.ts';
import { FENCE_MESSAGE } from '../site/fence.ts';
import { memoryIn, serverPaths, writesBinlog } from './server-config.ts';
import type { DesiredServer } from './prepare-server.ts';

/**
 * Returns whether the server in a folder was started with another buffer pool, series or option than the desired ones.
 * @param desired its `series` is the installed one, such as `11.4`
 */
export async function isServerOutdated(
  folder: string,
  desired: DesiredServer & { readonly series: string },
): Promise<boolean> {
  const options = (await readIfThere(serverPaths(folder).defaults)) ?? '';
  const given = await readSettings(givenSettingsFile({ folder }));
  return (
    (options !== '' && !fitsOptions(options, desired)) ||
    // A server that has restarted since the installation already has a newer series than the desired one.
    compareSeries(lastUsedVersion(folder) ?? desired.series, desired.series) < 0 ||
    !isDeepStrictEqual(restartSettings(given), restartSettings(desired.settings))
  );
}

/** @param options the option file that a server was started with */
function fitsOptions(options: string, desired: DesiredServer): boolean {
  const { memory, isArchived = false, startsFenced = false } = desired;
  return (
    (memoryIn(options) ?? memory) === memory &&
    writesBinlog(options) === isArchived &&
    options.includes(FENCE_MESSAGE) === startsFenced
  );
}
