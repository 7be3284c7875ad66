/** Locates Holdfast's own files. Other modules ask here, because their own location differs in the bundle. */
import { getCompileCacheDir } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The program runs in `dist/program/`. Tests import this file itself, which is one folder deeper. */
const UP = import.meta.filename.endsWith('.ts') ? '../../..' : '../..';

/** The folder of the checkout or the installed package. */
export const PACKAGE_FOLDER: string = fileURLToPath(new URL(UP, import.meta.url));

export const ownProgram: string = join(PACKAGE_FOLDER, 'bin/holdfast.js');

/**
 * Returns NODE_COMPILE_CACHE for a child process, so that it shares this process's compile cache.
 * @param otherwise the folder to use when this process has no cache
 */
export function ownCompiledCode(otherwise: string): string {
  const ofThisVersion = getCompileCacheDir();
  return ofThisVersion === undefined ? otherwise : dirname(ofThisVersion);
}
