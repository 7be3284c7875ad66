/** A server that works on data for a moment, and that nobody can reach. */
import { requireProgram } from '../../base/programs.ts';
import type { ToolPlace } from '../replication/tool.ts';

/** The program with its arguments. */
export function offlineServer(data: string, { searchPath, scratch }: ToolPlace): string[] {
  return [
    requireProgram('mariadbd', searchPath),
    '--no-defaults',
    `--datadir=${data}`,
    `--tmpdir=${scratch}`,
    '--skip-networking',
    '--socket=',
    // From 11.4 on it would make a certificate first, which takes seconds.
    '--skip-ssl',
    '--innodb-buffer-pool-size=32M',
    ...(process.getuid?.() === 0 ? ['--user=root'] : []),
  ];
}
