export { backupFiles, machineInstallation, stateFolder } from '@holdfast/machine/daemons';
