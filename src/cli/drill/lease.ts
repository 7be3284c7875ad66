/** What is done to an application for a time only is undone also when the process that did it has been killed. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { ownProgram } from '../../platform/own-program.ts';

export interface Lease {
  /** Undoes it now. @returns the exit code of the verb */
  undo(): Promise<number | null>;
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
  };
}
