/** A planned switchover does not wait for a running read, which finishes on the former primary. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RowDataPacket } from 'mysql2/promise';
import { soak } from '@holdfast/testing/soak';
import { asMigrator, begin } from './by-topology.ts';
import { until } from '@holdfast/testing/command';
import { connected, isAnybody } from './connected.ts';
import { ReplicatedDatabase } from './replicated.ts';
import { standbyIsDonor } from './roles.ts';

async function switchOver(database: ReplicatedDatabase): Promise<void> {
  const { standby, epoch } = await database.healthy();
  await database.want(standby?.id ?? '');
  await database.changed(epoch);
  await database.complete();
}

/**
 * A read waits for a named lock, so the test decides when it ends. On replication, a schema change waits behind it, which `read_only`
 * would not stop. Galera aborts the read for such a change instead.
 */
async function finishesReads(database: ReplicatedDatabase): Promise<void> {
  await database.complete();
  await asMigrator(database, async (migrator) => {
    await migrator.query('CREATE OR REPLACE TABLE report (id INT PRIMARY KEY)');
    await migrator.query('INSERT INTO report VALUES (1)');
  });
  // A switchover waits for the comparison of a new table, which the blocked schema change would hold up. This one gets that done.
  await switchOver(database);
  await standbyIsDonor(database);
  const former = (await database.healthy()).primary ?? assert.fail();
  const [admin, reader, idle, changer] = await Promise.all([
    connected(database, former, 'holdfast'),
    connected(database, former),
    connected(database, former),
    connected(database, former),
  ]);
  const isConnected = async ({ threadId }: typeof reader): Promise<boolean> =>
    (await admin.query<RowDataPacket[]>('SHOW PROCESSLIST'))[0].some((row) => row['Id'] === threadId);
  try {
    await admin.query("DO GET_LOCK('report', 0)");
    const read = reader.query("SELECT id FROM report WHERE GET_LOCK(CONCAT('report', LEFT(id, 0)), 600)");
    const outcome = read.then(([rows]) => rows, String);
    await until('the read is running', () => isAnybody(admin, 'User lock'));
    if (database.topology === 'replication') {
      void changer.query('RENAME TABLE report TO lost').catch(() => undefined);
      await until('the schema change waits', () => isAnybody(admin, 'Waiting for table metadata lock'));
    }
    await switchOver(database);
    await until(
      'the others are closed',
      async () => !(await isConnected(idle)) && !(await isConnected(changer)),
    );

    await admin.query("DO RELEASE_LOCK('report')");
    assert.deepEqual(await outcome, [{ id: 1 }]);
    await until('the connection is closed after its read', async () => !(await isConnected(reader)));
    assert.deepEqual((await admin.query('SELECT id FROM report'))[0], [{ id: 1 }]);
  } finally {
    for (const connection of [admin, reader, idle, changer]) connection.destroy();
  }
}

test('with replication, a running read finishes on the former primary, and a waiting schema change never runs', async () => {
  await using database = await ReplicatedDatabase.create(2);
  await begin(database);
  await finishesReads(database);
});

soak('with Galera, a running read finishes on the former primary', async () => {
  await using database = await ReplicatedDatabase.create(3, { isGalera: true });
  await begin(database);
  await finishesReads(database);
});
