/** Earlier versions of Holdfast, from the history of this clone. */
import { execFileSync } from 'node:child_process';
import { mkdtemp, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The first release. */
export const RELEASED = 'b4f2f80';

/** The last release with state version 1, and without stamps in the data. */
export const UNSTAMPED = 'c813e8b';

const repository = fileURLToPath(new URL('../..', import.meta.url));

export interface CheckedOut extends AsyncDisposable {
  readonly folder: string;
  readonly program: string;
}

/** The program as it was then, with the packages of now. Undefined when the clone does not reach back so far. */
export async function checkOut(
  commit: string,
  paths = ['bin', 'src', 'package.json'],
): Promise<CheckedOut | undefined> {
  const git = (...args: string[]): Buffer =>
    execFileSync('git', ['-C', repository, ...args], { stdio: 'pipe', maxBuffer: 2 ** 28 });
  try {
    git('cat-file', '-e', `${commit}^{commit}`);
  } catch {
    return undefined;
  }
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-released-'));
  const input = git('archive', commit, ...paths);
  execFileSync('tar', ['--extract', '--directory', folder], { input });
  await symlink(join(repository, 'node_modules'), join(folder, 'node_modules'));
  return {
    folder,
    program: join(folder, 'bin', 'holdfast.js'),
    [Symbol.asyncDispose]: () => rm(folder, { recursive: true, force: true }),
  };
}
