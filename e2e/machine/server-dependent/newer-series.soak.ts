/** Repeats the experiment on the other supported series. */
import { test } from 'node:test';
import { InstalledMariadb } from '@holdfast/testing/installed-mariadb';
import { passWith } from '@holdfast/testing/other-programs';

for (const series of ['11.4', '11.8'] as const) {
  test(`the classifier knows every change that differs on MariaDB ${series}`, async (t) => {
    await using installed = await InstalledMariadb.create(series);
    // The data that the run has prepared is of the system's series.
    delete process.env['HOLDFAST_TEST_DATA'];
    const run = { cwd: import.meta.dirname, env: {}, signal: t.signal };
    t.diagnostic(await passWith([installed.folder], ['experiment.soak.ts'], run));
  });
}
