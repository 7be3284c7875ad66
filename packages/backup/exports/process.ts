/** The long-running process that writes or follows the archive. */
export type { Controlled } from '../src/archiver/control.ts';
export { runBackupProcess } from '../src/run-process.ts';
