/** Checks the installed MariaDB and `database.settings` on a machine, before any server is touched. */
import { UserError } from '@holdfast/base';
import { requireProgram } from '@holdfast/base/processes';
import { lastUsedVersion, preflight, volumeOf } from '@holdfast/mariadb-ha/server';
import { programVersion, seriesOf } from '@holdfast/mariadb/installation';
import type { App } from '@holdfast/spec';
import type { StateFolder } from '../state/state-folder.ts';
import { memberFolder, serverIds } from './member-processes.ts';
import { appArmorRemedy, CONFINED } from './apparmor.ts';

/** Returns the series of the MariaDB that a server would be started with. */
export async function installedSeries(searchPath: string): Promise<string> {
  return seriesOf(await programVersion(requireProgram('mariadbd', searchPath)));
}

/** @throws UserError if AppArmor would stop the server, and as `preflight` does */
export async function machinePreflight(
  { database }: App,
  state: StateFolder,
  searchPath: string,
): Promise<void> {
  if (database === undefined || database.topology === 'external') return;
  const remedy = await appArmorRemedy(requireProgram('mariadbd', searchPath), state);
  if (remedy !== undefined) throw new UserError(`${CONFINED}. To allow them, ${remedy}`);
  const used = serverIds(database).flatMap((id) => {
    const version = lastUsedVersion(memberFolder(state, id));
    return version === undefined ? [] : [[id, version] as const];
  });
  const { settings = {}, memory, upgradeTo } = database;
  const { size: volumeSize = Infinity } = (await volumeOf(state.root)) ?? {};
  await preflight(
    { settings, memory, volumeSize, upgradeTo, versions: Object.fromEntries(used) },
    searchPath,
  );
}
