/** Builds the command line of a shadow server and starts it. */
import { spawn, type ChildProcess, type SpawnOptions } from 'node:child_process';
import { join } from 'node:path';
import type { LiveSettings } from './live-settings.ts';

/** The shadow is small, and its data need not be durable. */
const settings = [
  '--skip-networking',
  // From 11.4 on a server generates a certificate at each start, which takes seconds.
  '--skip-ssl',
  '--skip-log-bin',
  '--skip-slave-start',
  '--event-scheduler=OFF',
  '--performance-schema=OFF',
  '--innodb-buffer-pool-size=24M',
  '--innodb-log-file-size=8M',
  '--innodb-log-buffer-size=2M',
  '--innodb-data-file-path=ibdata1:1M:autoextend',
  '--innodb-temp-data-file-path=ibtmp1:1M:autoextend',
  // The system tablespace grows by this many MB at a time. Tables may share it (see tablespace.ts).
  '--innodb-autoextend-increment=8',
  '--innodb-flush-method=nosync',
  '--innodb-flush-log-at-trx-commit=0',
  '--innodb-doublewrite=OFF',
  '--sync-frm=OFF',
  // This skips syncing the DDL and Aria logs, which each schema change would wait for several times.
  '--loose-debug-no-sync',
  '--innodb-buffer-pool-dump-at-shutdown=OFF',
  '--innodb-buffer-pool-load-at-startup=OFF',
  '--aria-pagecache-buffer-size=8M',
  '--key-buffer-size=1M',
  '--max-connections=10',
] as const;

export function argumentsOf(folder: string, { startOptions }: LiveSettings): string[] {
  return [
    '--no-defaults',
    `--datadir=${join(folder, 'data')}`,
    `--socket=${socketOf(folder)}`,
    `--pid-file=${join(folder, 'pid')}`,
    `--log-error=${join(folder, 'error.log')}`,
    `--tmpdir=${join(folder, 'files')}`,
    `--secure-file-priv=${join(folder, 'files')}`,
    ...settings,
    ...Object.entries(startOptions)
      .filter(isPossible)
      .map(([name, value]) => `--${name.replaceAll('_', '-')}=${value}`),
    ...(process.getuid?.() === 0 ? ['--user=root'] : []),
  ];
}

/** A Mac's file system usually ignores case. The server then refuses to be told otherwise, and chooses the mode itself if it is not. */
function isPossible([name, value]: readonly [string, string]): boolean {
  return process.platform !== 'darwin' || name !== 'lower_case_table_names' || value !== '0';
}

export function socketOf(folder: string): string {
  return join(folder, 's');
}

/** Spawns a child that the kernel kills when this process exits. Only Linux can do that, so elsewhere it survives a SIGKILL of this process. */
export function spawnBound({ program, args, timeZone }: ShadowCommand): ChildProcess {
  // The child gets only the variables that it needs to find programs and libraries.
  const { PATH, LD_LIBRARY_PATH } = process.env;
  const env = { PATH, TZ: timeZone, ...(LD_LIBRARY_PATH === undefined ? {} : { LD_LIBRARY_PATH }) };
  const options: SpawnOptions = { stdio: ['pipe', 'ignore', 'ignore'], env };
  if (process.platform !== 'linux') return spawn(program, args, options);
  return spawn('setpriv', ['--pdeathsig', 'KILL', program, ...args], options);
}

export interface ShadowCommand {
  readonly program: string;
  readonly args: readonly string[];
  readonly timeZone: string;
}

export async function bootstrap(
  command: ShadowCommand,
  { input, signal }: { input: string; signal: AbortSignal },
): Promise<void> {
  const child = spawnBound(command);
  const kill = (): void => void child.kill('SIGKILL');
  signal.addEventListener('abort', kill, { once: true });
  // It may exit before it has read all input, which its exit code then reports.
  child.stdin?.on('error', () => undefined).end(input);
  try {
    const code = await new Promise<number | null>((resolve, reject) => {
      child.once('error', reject).once('close', resolve);
    });
    signal.throwIfAborted();
    if (code !== 0) throw new Error(`mariadbd exited with ${code ?? 'a signal'}`);
  } finally {
    signal.removeEventListener('abort', kill);
  }
}
