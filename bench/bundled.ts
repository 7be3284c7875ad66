/** Loaded before the benchmarks, so that they measure the bundle that users install, and not the TypeScript sources. */
import { join } from 'node:path';
import { compile } from '../test/runner/compiled.ts';

process.env['HOLDFAST_TEST_COMPILED'] = await compile(join(import.meta.dirname, '..'));
