/** Connects the notifier to the controller of a machine. It is loaded only for a file with `notify`. */
import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { readIfThere, writeFileSafely } from '@holdfast/base/files';
import { shellWord } from '@holdfast/base/text';
import type { AppStatus, NotifyStatus } from '@holdfast/engine/status';
import { callUrl, Notifier, type NotifierDependencies } from '@holdfast/engine/watchers';
import type { Notify } from '@holdfast/spec';
import type { LocalSetup } from '../client/local-setup.ts';
import { backupFiles } from '../platform/backup/backup-files.ts';

export interface MachineNotifications {
  status(): NotifyStatus;
  observe(status: AppStatus, settings: Notify, test?: string): Promise<void>;
}

export function machineNotifications(
  { state, folder }: LocalSetup,
  deps: Pick<NotifierDependencies, 'read' | 'log' | 'mayAct'>,
): MachineNotifications {
  // The controller's lock keeps other writers away.
  const file = join(state.root, 'notifications.json');
  const store = { load: () => readIfThere(file), save: (text: string) => writeFileSafely(file, text) };
  const notifier = new Notifier({ ...deps, store, call: callUrl, now: Date.now });
  const about = {
    place: hostname(),
    flags: ` --app ${shellWord(folder)}`,
    isCopy: existsSync(backupFiles(state).original),
  };
  return {
    status: () => notifier.status,
    observe: (status, settings, test) => notifier.observe({ ...about, status, settings, test }),
  };
}
