/**
 * Switches over repeatedly while clients use the write address. No client may read stale data, lose an acknowledged
 * write or see a different order. HOLDFAST_SWITCHOVERS sets the count. As a control, the check must catch a member that
 * switches over while proxies still route to it.
 */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { fileURLToPath } from 'node:url';
import { setTimeout as delay } from 'node:timers/promises';
import { createConnection } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { asMigrator, begin } from './by-topology.ts';
import { AddressClients, MONEY } from './clients/clients.ts';
import { contradictionsOf } from './clients/history.ts';
import { WriteAddress } from './clients/write-address.ts';
import type { Differences } from './placed.ts';
import { ReplicatedDatabase } from './replicated.ts';
import { until } from '@holdfast/testing/command';

const TIMES = Number(process.env['HOLDFAST_SWITCHOVERS'] ?? 10);
const VARIANT = fileURLToPath(new URL('variants/hand-over-at-once.ts', import.meta.url));

/** How long a former primary applies nothing, in ms. */
const BEHIND = 700;
/** FLUSH TABLES WITH READ LOCK would do too, but MariaDB can deadlock it with a Galera applier. */
const STALL = ['BACKUP STAGE START', 'BACKUP STAGE BLOCK_COMMIT'];
/** The broken member is caught only when a switchover falls between two checks of the slow proxy, which is rare on a busy machine. */
const TIMES_TO_CATCH = 40;

/**
 * Switches over and stalls replication on the former primary for a while. Any client that is still routed to it reads
 * stale data.
 */
async function handOver(database: ReplicatedDatabase): Promise<void> {
  const lease = await database.healthy();
  const former = await createConnection(connectionOptions(database.url(lease.primary ?? '', 'holdfast')));
  const { epoch, state } = await database.lease();
  await database.want(lease.standby?.id ?? '');
  await until(
    () => `the server hands over: ${database.logs()}`,
    async () => {
      const now = await database.lease();
      return now.epoch !== epoch || now.state !== state;
    },
  );
  // On a busy machine it may have been killed for being too slow.
  for (const sql of STALL) await former.query(sql).catch(() => undefined);
  await delay(BEHIND);
  former.destroy();
  await database.changed(epoch);
}

/** Stops at the first finding. */
async function contradictions(t: TestContext, differences: Differences, times = TIMES): Promise<string[]> {
  await using database = await ReplicatedDatabase.create(3, differences);
  await begin(database);
  // A Galera donor is not synced, so it would be refused as the target.
  await database.complete();
  await asMigrator(database, (migrator) => AddressClients.prepare(migrator));
  await using writes = await WriteAddress.open(database, { from: '127.0.0.2' });
  // This proxy notices changes later than the other one.
  await using looks = await WriteAddress.open(database, { from: '127.0.0.3', interval: '1s' });
  await using clients = new AddressClients(writes.url, looks.url);
  const { history } = clients;
  await clients.lookAnew();
  let found: string[] = [];
  for (let n = 0; n < times && found.length === 0; n += 1) {
    await handOver(database);
    await clients.lookAnew();
    found = contradictionsOf(history, MONEY);
  }
  t.diagnostic(`${history.looks.length} looks at ${history.register.length} changes`);
  return found;
}

for (const [topology, differences] of [
  ['replication', {}],
  ['galera', { isGalera: true }],
] as const)
  test(`${TIMES} switchovers with ${topology} cause no stale read`, async (t) => {
    assert.deepEqual(await contradictions(t, differences), []);
  });

test('clients notice a switchover that comes too early', async (t) => {
  const found = await contradictions(t, { variant: VARIANT }, TIMES_TO_CATCH);
  t.diagnostic(found.join('; '));
  assert.notDeepEqual(found, []);
});
