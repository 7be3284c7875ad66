import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { basename } from 'node:path';
import { keepLog } from './kept-logs.ts';

/** Starts another project's server, which ends with this process at the latest. It gets no variables but PATH and `env`. */
export function startDaemon(
  program: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv = {},
): AsyncDisposable {
  const child = spawn('setpriv', ['--pdeathsig=KILL', program, ...args], {
    env: { PATH: process.env['PATH'], ...env },
  });
  const ended = once(child, 'close');
  let log = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (part: Buffer) => (log += String(part)));
  return {
    async [Symbol.asyncDispose]() {
      child.kill('SIGKILL');
      await ended;
      keepLog(basename(program), log);
    },
  };
}
