/** What `up` in the foreground and the backup process need of a machine. */
export { removedError, runApplication, type RunningApplication } from '../src/daemon/running-application.ts';
export { backupFiles } from '../src/platform/backup/backup-files.ts';
export { machineInstallation } from '../src/platform/backup/machine-installation.ts';
export { stateFolder } from '../src/platform/state/state-folder.ts';
