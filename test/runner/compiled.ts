/**
 * Compiles Holdfast and the services of the fixtures into few files, laid out as in a package. A test run starts a
 * thousand processes, and each of them finds and loads hundreds of modules otherwise.
 */
import { chmodSync, cpSync, globSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { bundle, BUNDLE_OPTIONS } from '../../scripts/bundle.js';

/** The files that the program looks up relative to itself. */
const BESIDE = ['bin/holdfast.js', 'package.json', 'charts'];

/** @returns the folder, for HOLDFAST_TEST_COMPILED; always the same one, so that compiled code is found again */
export async function compile(root: string): Promise<string> {
  const caches = join(root, 'node_modules', '.cache');
  const folder = join(caches, 'holdfast-tests');
  mkdirSync(caches, { recursive: true });
  const next = mkdtempSync(join(caches, 'holdfast-tests-'));
  try {
    // Some tests run as another user.
    chmodSync(next, 0o755);
    for (const file of BESIDE) cpSync(join(root, file), join(next, file), { recursive: true });
    await bundle(join(next, 'dist'));
    const fixtures = globSync('test/{session/,}fixtures/*.ts', { cwd: root });
    await build({ ...BUNDLE_OPTIONS, entryPoints: fixtures, outbase: '.', outdir: next });
    rmSync(folder, { recursive: true, force: true });
    renameSync(next, folder);
  } finally {
    rmSync(next, { recursive: true, force: true });
  }
  return folder;
}
