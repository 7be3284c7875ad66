/** What the backup process, the SQL proxy and commands read of a running application's state folder. */
export { removedError, runApplication, type RunningApplication } from '../src/daemon/running-application.ts';
export { backupFiles } from '../src/platform/backup/backup-files.ts';
export { machineInstallation } from '../src/platform/backup/machine-installation.ts';
export {
  START_VARIABLE,
  type ProxyControl,
  type ProxyStart,
  type ProxyTarget,
} from '../src/platform/database/sql-proxy-control.ts';
export { stateFolder } from '../src/platform/state/state-folder.ts';
