/** Scheduled events through switchovers, failovers and a change of topology. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asMigrator, begin, changed, endAgent } from './by-topology.ts';
import { until } from '@holdfast/testing/command';
import { ReplicatedDatabase } from './replicated.ts';
import { assertEventsRunOnPrimary, createEvents, rowsAt } from './scheduled-events.ts';

const DEFINITIONS = `SELECT EVENT_NAME, DEFINER, EVENT_DEFINITION, LAST_ALTERED, CHARACTER_SET_CLIENT, COLLATION_CONNECTION, SQL_MODE, TIME_ZONE
  FROM information_schema.EVENTS ORDER BY 1`;

async function switchOver(database: ReplicatedDatabase): Promise<void> {
  await database.complete();
  const { epoch, standby } = await database.healthy();
  await database.want(standby?.id ?? '');
  await database.changed(epoch);
}

for (const [topology, differences] of [
  ['replication', {}],
  ['galera', { isGalera: true }],
] as const)
  test(`events follow the primary with ${topology}, and keep their status and definition`, async () => {
    await using database = await ReplicatedDatabase.create(3, differences);
    await begin(database);
    await database.complete();
    await createEvents(database);
    await assertEventsRunOnPrimary(database);
    const definitions = await rowsAt(database, 'db-1', DEFINITIONS);
    const clones = database.logs().split('clones').length;

    await switchOver(database);
    await assertEventsRunOnPrimary(database);
    await database.complete();
    assert.equal(
      database.logs().split('clones').length,
      clones,
      `no member has diverged: ${database.logs()}`,
    );
    const { epoch, primary } = await database.healthy();
    database.killServer(primary ?? '');
    await database.changed(epoch);
    await assertEventsRunOnPrimary(database);
    await database.complete();
    for (const { id } of database.members)
      assert.deepEqual(await rowsAt(database, id, DEFINITIONS), definitions, id);

    // The event is now one of another server id than the first.
    if ((await database.lease()).primary === 'db-1') await switchOver(database);
    await asMigrator(database, async (migrator) => {
      await migrator.query("ALTER EVENT `tick tück` COMMENT 'altered'");
    });
    database.topology = topology === 'galera' ? 'replication' : 'galera';
    const last = (await database.lease()).primary;
    for (const { id } of database.members.toSorted(
      (one, other) => Number(one.id === last) - Number(other.id === last),
    )) {
      await database.complete();
      await endAgent(database, id, 'SIGTERM');
      database.start(id);
    }
    await changed(database, database.topology);
    await assertEventsRunOnPrimary(database);
  });

test('an event whose status no server knows does not run, and the primary says so', async () => {
  await using database = await ReplicatedDatabase.create(2);
  await begin(database);
  await asMigrator(database, async (migrator) => {
    await migrator.query(
      'CREATE EVENT lost ON SCHEDULE EVERY 1 SECOND DISABLE ON SLAVE DO INSERT INTO written VALUES (1)',
    );
  });
  const warnings = async (): Promise<string> => String((await database.stateOf('db-1'))?.warnings ?? '');
  await until(
    () => `it warns: ${database.logs()}`,
    async () => /ALTER EVENT `lost` ENABLE/.test(await warnings()),
  );
  assert.deepEqual(await rowsAt(database, 'db-1', 'SELECT COUNT(*) AS n FROM written'), [{ n: 0 }]);
  await asMigrator(database, async (migrator) => {
    await migrator.query('ALTER EVENT lost ENABLE');
  });
  await until(
    () => `it runs: ${database.logs()}`,
    async () =>
      (await warnings()) === '' && (await rowsAt(database, 'db-2', 'SELECT id FROM written')).length === 1,
  );
});
