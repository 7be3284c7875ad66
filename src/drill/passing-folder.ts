/** A temporary folder that goes also when the process that made it has been killed. */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Writable } from 'node:stream';

export interface PassingFolder {
  readonly path: string;
  /** For the `stdio` of a process that works in the folder: after a kill the folder stays until that one has ended, too. */
  readonly hold: Writable;
  remove(): Promise<void>;
}

/** The kernel closes the pipe with the last process that has it. What they have started may write a little longer. */
const REMOVAL = 'read -r _; for try in 1 2 3 4 5; do rm -rf -- "$1" && exit; sleep 1; done';

export async function passingFolder(prefix: string): Promise<PassingFolder> {
  const path = join(tmpdir(), `${prefix}${randomUUID().slice(0, 8)}`);
  const remover = spawn('/bin/sh', ['-c', REMOVAL, 'sh', path], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  remover.stdin.on('error', () => undefined);
  await once(remover, 'spawn');
  const ended = once(remover, 'exit');
  await mkdir(path, { mode: 0o700 }).catch((error: unknown) => {
    // What is there is somebody else's.
    remover.kill('SIGKILL');
    throw error;
  });
  return {
    path,
    hold: remover.stdin,
    async remove() {
      remover.stdin.end();
      await ended;
    },
  };
}
