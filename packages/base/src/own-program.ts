/**
 * Locates Holdfast's own files. The bundle is two folders below the package's root, as this file is, so other modules
 * must ask here.
 */
import { getCompileCacheDir } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The folder of the checkout or the installed package. */
export const PACKAGE_FOLDER: string = fileURLToPath(new URL('../../..', import.meta.url));

export const ownProgram: string = join(PACKAGE_FOLDER, 'bin/holdfast.js');

/**
 * Returns NODE_COMPILE_CACHE for a child process, so that it shares this process's compile cache.
 * @param otherwise the folder to use when this process has no cache
 */
export function ownCompiledCode(otherwise: string): string {
  const ofThisVersion = getCompileCacheDir();
  return ofThisVersion === undefined ? otherwise : dirname(ofThisVersion);
}
