/** Reaches the backups of an application on this machine. The operations run in this process, also while it is stopped. */
import { runOperation } from '@holdfast/backup';
import type { BackupSettings } from '@holdfast/backup/options';
import type { Environment } from '@holdfast/base';
import type { Target } from '@holdfast/client';
import { noBackup, stagingCopy, type BackupAccess, type InstalledBackup } from '@holdfast/client/backup';
import { loadApp } from '@holdfast/spec/parse';
import { noteKeyExported } from '../platform/backup/key-files.ts';
import { machineInstallation } from '../platform/backup/machine-installation.ts';
import { isOriginalsArchive, machineSettings, storeVariables } from '../platform/backup/resolve-backup.ts';
import { checkStateFolder } from '../platform/state/open-state-folder.ts';
import type { StateFolder } from '../platform/state/state-folder.ts';
import type { AppFolder } from './app-folder.ts';

export async function machineBackup(location: AppFolder, target: Target): Promise<InstalledBackup> {
  const { app } = await loadApp(target.app, target.cwd);
  const settings = machineSettings(app, location);
  if (settings === undefined) throw noBackup();
  await checkStateFolder(location.state);
  if (await isOriginalsArchive(location.state, settings.to)) throw stagingCopy(settings.to);
  const env = await storeVariables(app, settings, { ...location, shell: target.env });
  return {
    app,
    run: inProcess({ state: location.state, settings, env }, target),
    noteKeyExported: () => noteKeyExported(location.state),
  };
}

export interface LocalBackup {
  readonly state: StateFolder;
  readonly settings: BackupSettings;
  readonly env: Environment;
}

export function inProcess({ state, settings, env }: LocalBackup, target: Target): BackupAccess['run'] {
  return (name, request, progress = () => undefined) => {
    const installation = machineInstallation(state, settings, { ...env, PATH: target.env['PATH'] });
    const warn = (text: string): void => target.notify(`warning: ${text}`);
    const work = { installation, progress, warn, signal: target.interrupted };
    return runOperation(name, request, work).finally(installation[Symbol.dispose]);
  };
}
