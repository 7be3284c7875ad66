/** A short-lived server for maintenance work, which accepts no connections. */
import { join } from 'node:path';
import { requireProgram } from '@holdfast/base/processes';
import { presentRedoLog, SMALLEST_REDO_LOG } from './redo-log.ts';
import type { ToolEnvironment } from './tools.ts';

/**
 * Returns the program and its arguments.
 * @param optionFile the only option file that it reads
 */
export function offlineServer(
  data: string,
  { searchPath, scratch }: ToolEnvironment,
  optionFile?: string,
): string[] {
  const redoLog = presentRedoLog(data);
  return [
    requireProgram('mariadbd', searchPath),
    optionFile === undefined ? '--no-defaults' : `--defaults-file=${optionFile}`,
    `--datadir=${data}`,
    `--tmpdir=${scratch}`,
    '--skip-networking',
    '--socket=',
    // It must not open a replica's relay logs, which may hold writes that no other member has.
    `--master-info-file=${join(scratch, 'no-master.info')}`,
    // From 11.4 on it would first generate a certificate, which takes seconds.
    '--skip-ssl',
    // A larger redo log keeps its size, and its recovery needs more memory.
    ...(redoLog > SMALLEST_REDO_LOG
      ? ['--innodb-buffer-pool-size=128M', `--innodb-log-file-size=${redoLog}`]
      : ['--innodb-buffer-pool-size=32M']),
    ...(process.getuid?.() === 0 ? ['--user=root'] : []),
  ];
}
