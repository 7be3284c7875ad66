/**
 * Copies the bundled program, laid out as in a package, and bundles the fixture services beside it. A run starts a thousand
 * processes, and must not notice edits that are made meanwhile.
 */
import { chmodSync, cpSync, globSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { build } from 'rolldown';
import { ROOT } from '../../scripts/packages.ts';
import { updateBundle } from '../../scripts/update-bundle.ts';

const PACKAGE_FILES = ['bin', 'dist', 'package.json', 'charts'];

/** @returns the folder, for HOLDFAST_TEST_COMPILED; always the same one, so that compiled code is found again */
export async function compile(): Promise<string> {
  updateBundle();
  const caches = join(ROOT, 'node_modules', '.cache');
  const folder = join(caches, 'holdfast-tests');
  mkdirSync(caches, { recursive: true });
  const next = mkdtempSync(join(caches, 'holdfast-tests-'));
  try {
    // Some tests run as another user.
    chmodSync(next, 0o755);
    for (const file of PACKAGE_FILES) cpSync(join(ROOT, file), join(next, file), { recursive: true });
    for (const input of globSync('packages/{testing,sessions/test}/fixtures/*.ts', { cwd: ROOT })) {
      const file = join(next, input, '..', `${basename(input, '.ts')}.js`);
      await build({ cwd: ROOT, input, platform: 'node', output: { file, codeSplitting: false } });
    }
    rmSync(folder, { recursive: true, force: true });
    renameSync(next, folder);
  } finally {
    rmSync(next, { recursive: true, force: true });
  }
  return folder;
}
