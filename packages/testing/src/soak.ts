/**
 * Marks long tests. `npm test` runs one of each kind, while `npm run soak` sets
 * HOLDFAST_SOAK and runs all of them. Files with only such tests are named `x.soak.ts`.
 */
import { describe, it, type TestContext, type TestOptions } from 'node:test';

const IS_SOAK = process.env['HOLDFAST_SOAK'] !== undefined;

/** A test that only the soak runs, since `npm test` shows the same promise in a shorter way. */
export function soak(name: string, run: (t: TestContext) => Promise<void>): void {
  if (IS_SOAK) void it(name, run);
}

/** A group of such tests. */
export function soakGroup(name: string, options: TestOptions, group: () => void): void {
  if (IS_SOAK) void describe(name, options, group);
}

/** Returns `long` in the soak, and `short` otherwise. */
export function inSoak<T>(long: T, short: T): T {
  return IS_SOAK ? long : short;
}
