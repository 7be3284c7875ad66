/** Provides `mariadb-client-test`, which is MariaDB's own test of the client protocol. It is kept in the user's cache. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { requireProgram } from '@holdfast/base/processes';
import { cached } from '@holdfast/testing/second-mariadb';

const FETCH_TIMEOUT_MS = 600_000;
const run = promisify(execFile);

/** @returns the path of the program */
export async function clientTestProgram(): Promise<string> {
  // Its expectations follow the server, so it is fetched again after an upgrade.
  const { stdout } = await run(requireProgram('mariadbd', process.env['PATH'] ?? ''), ['--version']);
  const place = cached(`mariadb-client-test-${/\d+\.\d+\.\d+/.exec(stdout)?.[0]}`);
  await run(join(import.meta.dirname, 'fetch-client-test'), [place], {
    timeout: FETCH_TIMEOUT_MS,
  });
  return join(place, 'mariadb-client-test');
}
