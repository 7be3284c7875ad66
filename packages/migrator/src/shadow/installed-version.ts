/** Reads the version of an installed server program. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

const run = promisify(execFile);
const versionTimeoutMs = 10_000;

/** Returns a version such as 10.11.6-MariaDB, or undefined if the program prints none. */
export async function installedVersion(program: string): Promise<string | undefined> {
  const { stdout } = await run(program, ['--no-defaults', '--version'], { timeout: versionTimeoutMs });
  return /\bVer (\S+)/.exec(stdout)?.[1];
}
