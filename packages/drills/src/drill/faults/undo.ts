/** Undoes a temporary change to an application, even if the process that made it is killed. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { ownProgram } from '@holdfast/base/processes';

export interface UndoCommand {
  /**
   * Runs the undo command now.
   * @returns its exit code
   */
  run(): Promise<number | null>;
  /** Cancels the undo command, because the change was never made. */
  drop(): void;
}

/**
 * Starts a small process that runs a `holdfast` command when `run` is called or when this process dies.
 * @param env the command's environment
 */
export function registerUndo(
  command: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): UndoCommand {
  // The shell waits for the pipe to close, which the kernel also does when this process dies.
  const args = ['-c', 'read -r _; exec "$@"', 'sh', process.execPath, ownProgram, ...command];
  const child = spawn('/bin/sh', args, { stdio: ['pipe', 'ignore', 'ignore'], detached: true, env });
  const ended = once(child, 'exit') as Promise<[number | null]>;
  child.unref();
  (child.stdin as Socket).unref();
  child.stdin.on('error', () => undefined);
  return {
    async run() {
      child.ref();
      child.stdin.end();
      return (await ended)[0];
    },
    drop: () => void child.kill('SIGKILL'),
  };
}

/**
 * Runs `work` and then the undo command, however `work` ends.
 * @param notUndone the message for a failed undo
 * @returns a description of what went wrong
 */
export async function withUndo(
  undo: UndoCommand,
  work: () => Promise<string | undefined>,
  notUndone: string,
): Promise<string | undefined> {
  const problem = await work().catch(async (error: unknown) => {
    await undo.run();
    throw error;
  });
  if ((await undo.run()) === 0) return problem;
  return problem === undefined ? notUndone : `${problem}; ${notUndone}`;
}
