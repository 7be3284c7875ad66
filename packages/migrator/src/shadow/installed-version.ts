/** Reads the version of an installed server program. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { killWhenStuck } from '@holdfast/base/liveness';

const run = promisify(execFile);
const versionTimeoutMs = 10_000;

/** Returns a version such as 10.11.6-MariaDB, or undefined if the program prints none. */
export async function installedVersion(program: string): Promise<string | undefined> {
  const running = run(program, ['--no-defaults', '--version']);
  killWhenStuck(running.child, versionTimeoutMs);
  const { stdout } = await running;
  return /\bVer (\S+)/.exec(stdout)?.[1];
}
