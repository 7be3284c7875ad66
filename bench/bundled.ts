/** Loaded before the benchmarks, so that they measure the program as users install it. */
import { compile } from '../test/runner/compiled.ts';

process.env['HOLDFAST_TEST_COMPILED'] = await compile();
