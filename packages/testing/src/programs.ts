/**
 * The programs that tests start: Holdfast and the fixture services. The runner bundles the services once
 * (test/runner/compiled.ts). Without it they run from source, which takes twice as long to start.
 */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const repository = fileURLToPath(new URL('../../..', import.meta.url));
const compiled = process.env['HOLDFAST_TEST_COMPILED'];

/** `bin/holdfast.js`. */
export const program: string = join(compiled ?? repository, 'bin/holdfast.js');

/** A service of `testing/fixtures` or `sessions/test/fixtures`, by its path in `packages` without an ending. */
export function fixture(name: string): string {
  return compiled === undefined
    ? join(repository, 'packages', `${name}.ts`)
    : join(compiled, 'packages', `${name}.js`);
}

/** With these variables, `holdfast` runs as if on macOS. It then writes `needs Linux` to stderr if it uses what macOS lacks. */
export const AS_MACOS = { NODE_OPTIONS: `--import=${new URL('as-macos.ts', import.meta.url).href}` } as const;
