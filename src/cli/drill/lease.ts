/** What is done to an application for a time only is undone also when the process that did it has been killed. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { ownProgram } from '../../base/own-program.ts';

export interface Lease {
  /** Undoes it now. @returns the exit code of the verb */
  undo(): Promise<number | null>;
  /** Nothing was done, so nothing is undone. */
  drop(): void;
}

/**
 * A small process waits until it is told to, or this process has ended, however that was. Then it runs a verb.
 * @param env of the verb
 */
export function undoneBy(verb: readonly string[], env: Readonly<Record<string, string | undefined>>): Lease {
  // The kernel closes the pipe with this process.
  const args = ['-c', 'read -r _; exec "$@"', 'sh', process.execPath, ownProgram, ...verb];
  const child = spawn('/bin/sh', args, { stdio: ['pipe', 'ignore', 'ignore'], detached: true, env });
  const ended = once(child, 'exit') as Promise<[number | null]>;
  child.unref();
  (child.stdin as Socket).unref();
  child.stdin.on('error', () => undefined);
  return {
    async undo() {
      child.ref();
      child.stdin.end();
      return (await ended)[0];
    },
    drop: () => void child.kill('SIGKILL'),
  };
}

/**
 * Undoes it after `work`, however that ends.
 * @param notUndone what is told when the verb fails
 * @returns what went wrong
 */
export async function undoneAfter(
  lease: Lease,
  work: () => Promise<string | undefined>,
  notUndone: string,
): Promise<string | undefined> {
  const problem = await work().catch(async (error: unknown) => {
    await lease.undo();
    throw error;
  });
  if ((await lease.undo()) === 0) return problem;
  return problem === undefined ? notUndone : `${problem}; ${notUndone}`;
}
