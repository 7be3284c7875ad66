/**
 * Reruns the single-server migration tests on a second MariaDB series, with HOLDFAST_SECOND_SERIES_KILLS kills. They find their server and
 * the shadow's through PATH.
 */

import { readdir } from 'node:fs/promises';
import { test } from 'node:test';
import { passWith } from '@holdfast/testing/other-programs';
import { secondMariadb, secondSeries } from '@holdfast/testing/second-mariadb';
import { countOf } from './counts.ts';

test(`the migration guarantees hold on MariaDB ${secondSeries}`, async (context) => {
  const env = { HOLDFAST_KILLS: String(countOf('SECOND_SERIES_KILLS', 4)) };
  const files = (await readdir(import.meta.dirname)).filter((name) => name.endsWith('.test.ts'));
  await passWith(await secondMariadb(), files, {
    cwd: import.meta.dirname,
    env,
    signal: context.signal,
  });
});
