/** Connects the notifier to the controller of a machine. It is loaded only for a file with `notify`. */
import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import type { Notify } from '../../app/model.ts';
import { readIfThere, writeFileSafely } from '../../base/files.ts';
import { shellWord } from '../../base/shell-command.ts';
import type { LocalSetup } from '../../client/machine/local-setup.ts';
import type { AppStatus } from '../../controller/control.ts';
import { callUrl } from '../../controller/notify/call-url.ts';
import { Notifier, type NotifierDependencies } from '../../controller/notify/notifier.ts';
import { backupFiles } from '../../platform/machine/backup/backup-files.ts';
import type { NotifyStatus } from '../../platform/status.ts';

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
