/** Fetches what the examples need into the user's cache. The runner does that first, because a test's sandbox has no network. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { shortDigest } from '@holdfast/base';
import { cached } from '@holdfast/testing/second-mariadb';

const run = promisify(execFile);

/** Returns the `node_modules` of examples/queue. */
export async function queuePackages(): Promise<string> {
  const manifest = await readFile(new URL('../../../examples/queue/package.json', import.meta.url), 'utf8');
  const folder = cached(`queue-${shortDigest(manifest)}`);
  if (!existsSync(join(folder, 'node_modules', '.package-lock.json'))) {
    await mkdir(folder, { recursive: true });
    await writeFile(join(folder, 'package.json'), manifest);
    await run('npm', ['install', '--ignore-scripts', '--no-audit', '--no-fund', '--prefix', folder]);
  }
  return join(folder, 'node_modules');
}
