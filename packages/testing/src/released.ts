/** The previous release of Holdfast, from the history of this clone, and copies of this one. */
import { execFileSync } from 'node:child_process';
import { cp, mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { program } from './programs.ts';

/** The latest numbered release. */
export const PREVIOUS = '9b2e9b6c';
/** The release before that, whose pods and processes stop an upgrade. */
export const BEFORE_PREVIOUS = '4bb1378f';

const repository = fileURLToPath(new URL('../../..', import.meta.url));

export interface CheckedOut extends AsyncDisposable {
  readonly folder: string;
  readonly program: string;
}

/** Checks out that version, with today's packages. Returns undefined when the clone is too shallow. */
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
  await linkPackages(folder);
  return {
    folder,
    program: join(folder, 'bin', 'holdfast.js'),
    [Symbol.asyncDispose]: () => rm(folder, { recursive: true, force: true }),
  };
}

/** Releases up to 0.5.0 also expect Node itself among their packages. */
async function linkPackages(folder: string): Promise<void> {
  const packages = join(folder, 'node_modules');
  await mkdir(join(packages, 'node/bin'), { recursive: true });
  await symlink(process.execPath, join(packages, 'node/bin/node'));
  for (const name of await readdir(join(repository, 'node_modules')))
    await symlink(join(repository, 'node_modules', name), join(packages, name));
}

export interface ProgramCopy extends CheckedOut {
  /** Sets keys of its package.json, which makes it other code or another version. */
  change(keys: object): Promise<void>;
}

/** A second installation of the program under test. */
export async function copyOfProgram(): Promise<ProgramCopy> {
  const root = join(program, '../..');
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-copy-'));
  for (const path of ['bin', 'package.json', 'dist'])
    await cp(join(root, path), join(folder, path), { recursive: true });
  await symlink(join(repository, 'node_modules'), join(folder, 'node_modules'));
  const manifest = join(folder, 'package.json');
  return {
    folder,
    program: join(folder, 'bin', 'holdfast.js'),
    async change(keys) {
      const before = JSON.parse(await readFile(manifest, 'utf8')) as object;
      await writeFile(manifest, JSON.stringify({ ...before, ...keys }));
    },
    [Symbol.asyncDispose]: () => rm(folder, { recursive: true, force: true }),
  };
}
