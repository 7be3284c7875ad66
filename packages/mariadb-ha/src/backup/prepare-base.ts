/** Makes the files of a base backup usable by the installed MariaDB, for a restore. */
import { requireProgram } from '@holdfast/base/processes';
import { programVersion } from '@holdfast/mariadb/installation';
import type { DatabaseSettings } from '@holdfast/mariadb/options';
import { checkSeries, dataVersion, selectSeries } from '../programs/data-version.ts';
import { DIES_WITH_PARENT, startTool, type ToolEnvironment } from '../programs/tools.ts';
import { formerDefaults, needsUpgrade, upgradeData } from '../server/upgrade-data.ts';
import { optionLines } from '../settings/setting-syntax.ts';
import { replaySettings } from './replay-settings.ts';

interface BaseToPrepare {
  /** Names the base backup in messages. */
  readonly id: string;
  /** `database.upgradeTo`, if the file sets it. */
  readonly upgradeTo: string | undefined;
  /** Called once the version is accepted, before the slow part. */
  readonly onStart: () => void;
}

/**
 * Applies the redo log in an unpacked base backup, and upgrades the data if the server is of a newer series.
 * @throws the errors of `checkSeries`
 */
export async function prepareBase(
  data: string,
  { id, upgradeTo, onStart }: BaseToPrepare,
  tools: ToolEnvironment,
  signal: AbortSignal,
): Promise<void> {
  await selectSeries(tools.scratch, { used: dataVersion(data), upgradeTo });
  const version = await programVersion(requireProgram('mariadbd', tools.searchPath));
  checkSeries(`the base backup ${id}`, dataVersion(data), version, upgradeTo);
  onStart();
  const command = [
    ...DIES_WITH_PARENT,
    'mariadb-backup',
    '--no-defaults',
    '--prepare',
    `--target-dir=${data}`,
  ];
  await startTool(command, tools, signal).done;
  if (needsUpgrade(data, version)) await upgradeData(data, version, tools, signal);
}

/** Returns the option lines of a server that replays, onto prepared data, a log that was written under the `recorded` settings. */
export function replayOptions(data: string, recorded: DatabaseSettings): string {
  return formerDefaults(data, dataVersion(data) ?? '0.0') + optionLines(replaySettings(recorded));
}
