/**
 * The programs that tests start: Holdfast and the fixture services. A run of several files bundles them once
 * (test/runner/compiled.ts). Otherwise they run from source, which takes twice as long to start.
 */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const repository = fileURLToPath(new URL('../../..', import.meta.url));
const compiled = process.env['HOLDFAST_TEST_COMPILED'];

/** `bin/holdfast.js`. */
export const program: string = join(compiled ?? repository, 'bin/holdfast.js');

/** A service of `packages/testing/fixtures` or `packages/sessions/test/fixtures`, by its path in `test` without an ending. */
export function fixture(name: string): string {
  return compiled === undefined
    ? join(repository, 'test', `${name}.ts`)
    : join(compiled, 'test', `${name}.js`);
}
