/** A temporary folder that is removed even if the process that created it is killed. */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Writable } from 'node:stream';

export interface TemporaryFolder {
  readonly path: string;
  /**
   * Pass this in the `stdio` of a child that uses the folder. After a kill, the folder then stays until that child has
   * exited too.
   */
  readonly hold: Writable;
  remove(): Promise<void>;
}

/**
 * The kernel closes the pipe with the last process that holds it. Removal is retried, because their children may still
 * be writing.
 */
const REMOVAL = 'read -r _; for try in 1 2 3 4 5; do rm -rf -- "$1" && exit; sleep 1; done';

export async function temporaryFolder(prefix: string): Promise<TemporaryFolder> {
  const path = join(tmpdir(), `${prefix}${randomUUID().slice(0, 8)}`);
  const remover = spawn('/bin/sh', ['-c', REMOVAL, 'sh', path], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  remover.stdin.on('error', () => undefined);
  await once(remover, 'spawn');
  const ended = once(remover, 'exit');
  await mkdir(path, { mode: 0o700 }).catch((error: unknown) => {
    // The existing folder is not ours, and must not be removed.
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
