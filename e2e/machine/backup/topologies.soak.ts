/** Restores into running databases of several servers, and keeps one archive while the topology changes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { killNow, type AppFolder } from '@holdfast/machine/testing/app-folder';
import { membersOf, untilAll, untilRedundant, write } from '@holdfast/machine/testing/database-sql';
import {
  createShop,
  idsIn,
  IN_FOLDER,
  json,
  loseMachine,
  mark,
  must,
  order,
  shopFile,
  start,
  untilBackup,
} from '@holdfast/backup/testing/shop';

const IDS = 'SELECT GROUP_CONCAT(id ORDER BY id) FROM orders';

async function windowsOf(app: AppFolder): Promise<unknown[]> {
  return (await json<{ windows: unknown[] }>(app, 'backup', 'list')).windows;
}

for (const database of ['topology: replication', 'topology: galera'])
  test(`${database}: every server follows a restore, its undoing, and the loss of the machine`, async () => {
    await using app = await createShop({ database });
    await start(app);
    await untilRedundant(app);
    await order(app, 1);
    const time = await mark(app);
    await order(app, 2);
    const said = await must(app, 'restore', '--to', time, '--yes');
    await idsIn(app);
    await order(app, 3);
    await untilAll(app, IDS, '1,3');
    await untilRedundant(app);

    // No server may take over with the data from before the restore.
    const { id } = (await membersOf(app)).find(({ role }) => role === 'primary') ?? {};
    for (const { pid } of app.processes().filter((one) => one.id === id)) killNow(pid);
    await untilAll(app, IDS, '1,3');
    await untilRedundant(app);

    await must(app, ...(/To undo this: holdfast (.*)/.exec(said)?.[1]?.split(' ') ?? []), '--yes');
    await untilAll(app, IDS, '1,2');
    await untilRedundant(app);
    await order(app, 4);
    await untilBackup(app);
    assert.equal((await windowsOf(app)).length, 1);

    await loseMachine(app);
    await must(app, 'restore', '--from', '../backups', '--yes');
    await untilAll(app, IDS, '1,2,4');
    await untilBackup(app);
  });

test('backups begin on an existing database, and are one history across changes of topology', async () => {
  await using app = await createShop({ backup: false });
  await must(app, 'up', '--detach');
  assert.match(await must(app, 'status'), /not backed up/);
  assert.match((await app.run(['doctor'])).stdout, /not backed up/);
  await order(app, 0);
  const topologies = ['single', 'replication', 'galera', 'replication', 'single'];
  const times: string[] = [];
  for (const [index, topology] of topologies.entries()) {
    await app.write(
      'holdfast.yaml',
      shopFile({ database: `topology: ${topology}`, backup: IN_FOLDER, more: 'router: { port: 0 }' }),
    );
    await start(app);
    if (topology !== 'single') await untilRedundant(app);
    await idsIn(app);
    await order(app, index + 1);
    times.push(await mark(app));
  }
  const windows = await windowsOf(app);
  assert.equal(windows.length, 1, JSON.stringify(windows));
  for (const [index, time] of times.entries()) {
    await must(app, 'restore', '--to', time, '--table', 'orders', '--as', `at_${index}`);
    assert.equal(await write(app, `SELECT COUNT(*), MAX(id) FROM at_${index}`), `${index + 2} ${index + 1}`);
  }
});

test('turning backups off and on again leaves a gap, and never a history that lacks writes', async () => {
  await using app = await createShop();
  await start(app);
  await order(app, 1);
  await app.edit(`backup: { ${IN_FOLDER} }`, '#');
  await must(app, 'up', '--detach');
  await order(app, 2);
  await app.edit('#', `backup: { ${IN_FOLDER} }`);
  await start(app);
  await order(app, 3);
  assert.equal((await windowsOf(app)).length, 2);
  await must(app, 'restore', '--to', 'latest', '--table', 'orders');
  assert.equal(await idsIn(app, 'orders_restored'), '1,2,3');
});
