/** What a store gets from an idle application, and what happens while it gets nothing because it is unreachable. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { until as untilSo } from '@holdfast/testing/until';
import { until } from '@holdfast/testing/command';
import { SmallDisk } from '@holdfast/mariadb-ha/testing/small-disk';
import { write } from '@holdfast/machine/testing/database-sql';
import { S3Server } from '@holdfast/backup/testing/s3-server';
import {
  assertRefused,
  createShop,
  idsIn,
  inBucket,
  listing,
  mark,
  must,
  order,
  recover,
  start,
  untilBackup,
} from '@holdfast/backup/testing/shop';

test("an idle application adds entries, but not for its heartbeats or the ledger's lease", async () => {
  await using s3 = await S3Server.start();
  await using app = await createShop({
    database: 'topology: replication',
    backup: inBucket(s3),
    more: 'ledger: { store: database }',
    env: s3.env,
  });
  await start(app);
  // The first retention lists the snapshots once, and the count begins with the entry after that.
  const isStartOver = (): boolean => /^GET .*snapshots.*\n(.*\n)*PUT .*\/log\//m.test(s3.requests.join('\n'));
  await untilSo('the first retention is over', 300_000, () => Promise.resolve(isStartOver()));
  const before = s3.requests.length;
  const logged = async (): Promise<number> =>
    Number((await write(app, 'SELECT @@gtid_binlog_pos')).split('-').at(-1));
  const enough = (await logged()) + 30;
  await until('more of those writes are logged', async () => (await logged()) >= enough);
  const sent = s3.requests.slice(before);
  assert.ok(sent.length <= 3, sent.join('\n'));
  await must(app, 'backup', 'status');
});

test('while the store is unreachable, writes continue and the disk does not fill; a gap is recorded and healed', async (t) => {
  await using s3 = await S3Server.start();
  await using app = await createShop({ backup: inBucket(s3), env: s3.env });
  await using _ = await SmallDisk.at(app.state.database, '500m');
  await start(app);

  // A short outage loses nothing.
  s3.behaviour = 'away';
  const since = Date.now();
  await order(app, 1);
  await untilBackup(app, 'failed');
  t.diagnostic(`the failure was reported after ${Date.now() - since} ms`);
  for (const command of [['status'], ['backup', 'status']])
    assertRefused(
      await app.run(command),
      1,
      /writes since \S+ are not archived: s3:\/\/backups\/shop cannot be reached/,
    );
  await must(app, 'up', '--detach');
  s3.behaviour = 'correct';
  await untilBackup(app);
  const early = await mark(app);
  assert.equal((await listing(app)).windows.length, 1);

  // The binary log gets more than the disk holds.
  s3.behaviour = 'away';
  await order(app, 2);
  for (let round = 0; round < 300; round += 1) {
    await write(app, `UPDATE orders SET note = REPEAT('${round % 10}', 1000000) WHERE id = 2`);
    await delay(50);
  }
  const during = new Date(Date.now() - 5_000).toISOString();
  await order(app, 3);
  s3.behaviour = 'correct';
  await until('there is a second period', async () =>
    (await app.run(['backup', 'list'])).stdout.includes('gap: '),
  );
  await untilBackup(app);
  assertRefused(await recover(app, during, 'never'), 2, /is in a gap of the archive.*You can restore from/);
  for (const [to, as, ids] of [
    [early, 'early', '1'],
    ['latest', 'late', '1,2,3'],
  ] as const) {
    assert.equal((await recover(app, to, as)).code, 0);
    assert.equal(await idsIn(app, as), ids);
  }
  await must(app, 'down');
});
