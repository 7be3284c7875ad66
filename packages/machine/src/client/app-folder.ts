/** Finds the folder of an application on this machine, and explains why its controller does not respond. */
import { dirname, resolve } from 'node:path';
import { UserError } from '@holdfast/base';
import type { Target } from '@holdfast/client';
import { locateApp } from '@holdfast/spec';
import { stateFolder, type StateFolder } from '../platform/state/state-folder.ts';

export interface AppFolder {
  readonly folder: string;
  readonly state: StateFolder;
}

/** The file is not parsed, because an invalid file must not prevent stopping the application. */
export async function findAppFolder({ app, namespace, cwd }: Target): Promise<AppFolder> {
  if (namespace !== undefined)
    throw new UserError('--namespace is for a cluster; name its context too: --context NAME, or --context .');
  const folder = await folderOf(app, cwd);
  return { folder, state: stateFolder(folder) };
}

/** A removed folder still counts while processes of the application are running. */
async function folderOf(app: string | undefined, cwd: string): Promise<string> {
  try {
    return (await locateApp(app, cwd)).folder;
  } catch (error) {
    const { findOrphans } = await import('../platform/processes/orphans.ts');
    const named = resolve(cwd, app ?? '');
    for (const folder of [named, dirname(named)])
      if ((await findOrphans(stateFolder(folder))).length > 0) return folder;
    throw error;
  }
}

/** Explains why no controller responds and what to do. Its processes may still be running. */
export async function notRunning({ state }: Pick<AppFolder, 'state'>): Promise<UserError> {
  const { ownRunningProcesses: survivors } = await import('../platform/processes/own-processes.ts');
  const { refuseOrphans } = await import('../platform/processes/orphans.ts');
  await refuseOrphans(state);
  const left = await survivors(state);
  if (left.length === 0) return new UserError('the application does not run here; start it: holdfast up');
  const names = left.map(({ record, pid }) => `${record.id} (pid ${pid})`).join(', ');
  return new UserError(
    `its controller is not running, but its processes are: ${names}.\n` +
      'To adopt them: holdfast up. To stop them: holdfast down.',
  );
}
