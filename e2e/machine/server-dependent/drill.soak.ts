/** `drill divergence` on a machine: it finds the changed row, and leaves nothing behind however it ends. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createShop, json, must, order, start } from '@holdfast/backup/testing/shop';
import type { AppFolder } from '@holdfast/machine/testing/app-folder';
import { readAll, untilAll, untilRedundant } from '@holdfast/machine/testing/database-sql';
import { until } from '@holdfast/testing/command';

const SCHEMAS = "SELECT COUNT(*) FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = 'holdfast_drill'";

async function requireAsBefore(app: AppFolder): Promise<void> {
  await untilAll(app, SCHEMAS, '0');
  await untilRedundant(app);
  await until('the status is healthy', async () => (await app.run(['status'])).code === 0);
  const { differences, repaired } = (await app.status()).database.comparison ?? {};
  assert.deepEqual({ differences, repaired }, { differences: [], repaired: undefined });
  await untilAll(app, 'SELECT GROUP_CONCAT(id) FROM orders', '1');
}

for (const topology of ['replication', 'galera'])
  test(`${topology}: the drill finds the row on a server and in a restore, and cleans up even when it is killed`, async () => {
    await using app = await createShop({ database: `topology: ${topology}` });
    await start(app);
    await untilRedundant(app);
    await order(app, 1);
    const said = await must(app, 'drill', 'divergence');
    assert.match(said, /found +in a restore, the table diverging has other rows: id above 600 up to 700/);
    assert.match(
      said,
      /found +database-\d differs from the primary in the rows of holdfast_drill\.diverging, id .*\nPASS/,
    );
    await requireAsBefore(app);
    assert.equal((await json<{ bases: unknown[] }>(app, 'backup', 'list')).bases.length, 1);

    const drill = app.start(['drill', 'divergence'], 120_000);
    const balances = (): Promise<string[]> =>
      readAll(app, 'SELECT SUM(balance) FROM holdfast_drill.diverging').catch(() => []);
    await until(
      () => `a row is changed: ${drill.output()}`,
      async () => (await balances()).includes('500500.01'),
    );
    drill.signal(topology === 'galera' ? 'SIGINT' : 'SIGKILL');
    assert.notEqual((await drill.result).code, 0);
    await requireAsBefore(app);
  });

test('with one server the drill compares only a restore, and without backups it has nothing to do', async () => {
  await using app = await createShop({ backup: false });
  await must(app, 'up', '--detach');
  const refused = await app.run(['drill', 'divergence']);
  assert.match(refused.stderr, /nothing to compare/);
  assert.equal(refused.code, 2);
  await app.edit('migrations: {}', 'migrations: {}\nbackup: { to: ../backups }');
  await start(app);
  assert.match(await must(app, 'drill', 'divergence'), /found +in a restore[^]*not shown +a server[^]*PASS/);
});
