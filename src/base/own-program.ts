/** The program of Holdfast itself, for processes that it starts. Whatever is compiled finds it two folders further up, too. */
// As a whole: Node 20 keeps no compiled code.
import * as modules from 'node:module';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';

export const ownProgram: string = fileURLToPath(new URL('../../bin/holdfast.js', import.meta.url));

/**
 * For NODE_COMPILE_CACHE of such a process: where this one keeps its compiled code, most of which the other needs too.
 * @param otherwise where this one keeps none
 */
export function ownCompiledCode(otherwise: string): string {
  const ofThisVersion = (modules as Partial<typeof modules>).getCompileCacheDir?.();
  return ofThisVersion === undefined ? otherwise : dirname(ofThisVersion);
}
