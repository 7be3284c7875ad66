/** A short-lived server for maintenance work, which accepts no connections. */
import { requireProgram } from '../../base/programs.ts';
import type { ToolEnvironment } from './tools.ts';

/** Returns the program and its arguments. */
export function offlineServer(data: string, { searchPath, scratch }: ToolEnvironment): string[] {
  return [
    requireProgram('mariadbd', searchPath),
    '--no-defaults',
    `--datadir=${data}`,
    `--tmpdir=${scratch}`,
    '--skip-networking',
    '--socket=',
    // From 11.4 on it would first generate a certificate, which takes seconds.
    '--skip-ssl',
    '--innodb-buffer-pool-size=32M',
    ...(process.getuid?.() === 0 ? ['--user=root'] : []),
  ];
}
