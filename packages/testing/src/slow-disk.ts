/** A disk that is slow for one process: each of its fsyncs takes longer, wherever its files are. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';

/**
 * Delays every fsync until the result is disposed.
 * @param delay in ms
 */
export async function slowDisk(pid: number, delay: number): Promise<AsyncDisposable> {
  const calls = 'fsync,fdatasync';
  const inject = `inject=${calls}:delay_exit=${delay * 1000}`;
  const tracer = spawn(
    'strace',
    ['-f', '-o', '/dev/null', '-e', `trace=${calls}`, '-e', inject, '-p', String(pid)],
    {
      stdio: ['ignore', 'ignore', 'pipe'],
    },
  );
  const ended = once(tracer, 'exit');
  // strace prints a line once it has attached to all threads.
  await Promise.race([once(tracer.stderr, 'data'), ended]);
  if (tracer.exitCode !== null) throw new Error(`strace ended with ${tracer.exitCode}`);
  return {
    // A catchable signal would make strace wait for each thread.
    async [Symbol.asyncDispose]() {
      tracer.kill('SIGKILL');
      await ended;
    },
  };
}
