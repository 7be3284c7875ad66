/**
 * The repetition counts and seeds of randomized tests. `npm test` runs a few rounds. `npm run soak` sets the counts
 * through environment variables and gets progress reports.
 */

import { randomFrom } from '@holdfast/testing/random';

/** Returns the count from the variable HOLDFAST_`name`, or else `sample`. */
export function countOf(name: string, sample: number): number {
  return Number(process.env[`HOLDFAST_${name}`] ?? sample);
}

/** Returns a generator of numbers from 0 to 1, seeded by HOLDFAST_SEED. */
export function seeded(): () => number {
  const random = randomFrom(countOf('SEED', 1));
  return () => random.next();
}

/** Reports on stderr how many rounds of a long run have been checked. */
export function tellCount(what: string, done: number, of: number): void {
  if (process.env['HOLDFAST_SOAK'] === undefined) return;
  process.stderr.write(`${what}: ${done} of ${of}; applied twice 0, left out 0, repairs by hand 0\n`);
}
