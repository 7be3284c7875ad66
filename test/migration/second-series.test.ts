/**
 * Reruns the migration tests on a second MariaDB series: a sample, or in the soak all single-server tests with
 * HOLDFAST_SECOND_SERIES_KILLS kills. They find their server and the shadow's through PATH.
 */

import { readdir } from 'node:fs/promises';
import { test } from 'node:test';
import { passWith } from '../support/other-programs.ts';
import { secondMariadb, secondSeries } from '../support/second-mariadb.ts';
import { countOf } from './counts.ts';

const sample = [
  '--test-name-pattern=although the migrator and the server is killed',
  '--test-name-pattern=a shadow predicts',
  '--test-name-pattern=statements of both protocols are recorded',
  'kill.test.ts',
  'record.test.ts',
  'shadow.test.ts',
];
/** Galera is not in the package. */
const others = ['galera.test.ts', 'second-series.test.ts'];

test(`the migration guarantees hold on MariaDB ${secondSeries}`, async (context) => {
  const env = { HOLDFAST_KILLS: String(countOf('SECOND_SERIES_KILLS', 4)) };
  await passWith(await secondMariadb(), await wanted(), {
    cwd: import.meta.dirname,
    env,
    signal: context.signal,
  });
});

/** Arguments of node --test. */
async function wanted(): Promise<string[]> {
  if (process.env['HOLDFAST_SOAK'] === undefined) return sample;
  const names = await readdir(import.meta.dirname, { recursive: true });
  return names.filter((name) => name.endsWith('.test.ts') && !others.includes(name));
}
