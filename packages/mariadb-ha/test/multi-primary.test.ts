/** A Galera cluster with `writers: all`, as applications see it through the proxy. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { Connection } from 'mysql2/promise';
import { LedgerProcesses } from '@holdfast/ledger/testing/ledger-processes';
import { asMigrator, begin } from './by-topology.ts';
import { spreadConnections, valueOf } from './clients/spread-connections.ts';
import { WriteAddress } from './clients/write-address.ts';
import { until } from '@holdfast/testing/command';
import { connected } from './connected.ts';
import { ReplicatedDatabase } from './replicated.ts';
import { assertEventsRunOnPrimary, createEvents } from './scheduled-events.ts';
import { assertOnlyInnodb } from './unsafe-engines.ts';

const resources = new AsyncDisposableStack();
let database: ReplicatedDatabase;
let address: WriteAddress;

before(async () => {
  // A long timeout keeps a busy machine from evicting a member.
  const env = { HOLDFAST_FAILOVER_TIMEOUT: '20s' };
  database = resources.use(await ReplicatedDatabase.create(3, { isGalera: true, isMultiPrimary: true, env }));
  await begin(database);
  await database.complete();
  address = resources.use(await WriteAddress.open(database, { from: '127.0.0.2', failoverTimeout: 20_000 }));
});
after(() => resources.disposeAsync());

function connectionsAt(url: string, count: number): Promise<Map<string, Connection>> {
  return spreadConnections(url, count, resources);
}

test("the write address leads to every member, and the migrator's only to the primary", async () => {
  for (const [index, connection] of [...(await connectionsAt(address.url, 3)).values()].entries())
    await connection.query('INSERT INTO written VALUES (?)', [index]);
  const { primary } = await database.lease();
  for (let n = 0; n < 4; n += 1)
    assert.deepEqual([...(await connectionsAt(address.migratorUrl, 1)).keys()], [primary]);
});

test('no statement creates a table of an engine that Galera does not replicate', async () => {
  await assertOnlyInnodb(database, (await database.healthy()).primary ?? '');
});

test('a read on a member that lags waits for the writes of the others', async () => {
  const clients = await connectionsAt(address.url, 3);
  const writer = clients.get('db-1') ?? assert.fail();
  const reader = clients.get('db-3') ?? assert.fail();
  const admin = await connected(database, 'db-3', 'holdfast');
  const count = 'SELECT COUNT(*) FROM app.written WHERE id = 100';
  try {
    await admin.query('SET SESSION wsrep_sync_wait = 0');
    await admin.query('FLUSH TABLES WITH READ LOCK');
    await writer.query('INSERT INTO written VALUES (100)');
    const read = valueOf(reader, count);
    assert.equal(await valueOf(admin, count), 0, 'without causal reads the write would be missing');
    await admin.query('UNLOCK TABLES');
    assert.equal(await read, 1);
  } finally {
    admin.destroy();
  }
});

test('AUTO_INCREMENT leaves gaps without any rollback, while the ledger numbers the same rows 1, 2, 3', async () => {
  await using ledgers = await LedgerProcesses.create();
  await ledgers.start('one', address.migratorUrl);
  await ledgers.until('one', 'leading');
  await asMigrator(database, async (migrator) => {
    await migrator.query('CREATE TABLE IF NOT EXISTS orders (id INT AUTO_INCREMENT PRIMARY KEY)');
  });
  await database.complete();
  await untilGranted();
  const clients = [...(await connectionsAt(address.url, 3)).values()];
  const ids: number[] = [];
  for (const client of [0, 0, 1, 2, 2, 1, 0].map((index) => clients[index] ?? assert.fail())) {
    await client.query('START TRANSACTION');
    ids.push(Number(await valueOf(client, 'INSERT INTO orders VALUES () RETURNING id')));
    await client.query(
      "INSERT INTO holdfast_ledger_item (log, entry_key, payload) VALUES ('orders', ?, '')",
      [String(ids.at(-1))],
    );
    await client.query('COMMIT');
  }
  assert.equal((ids[1] ?? 0) - (ids[0] ?? 0), 3, 'each of three members takes every third value');
  const ledger = ledgers.client('one');
  const receipts = await Promise.all(ids.map((id) => ledger.receipt('orders', String(id))));
  assert.deepEqual(
    receipts.map((receipt) => receipt?.seq),
    [1, 2, 3, 4, 5, 6, 7],
  );
});

/** Each member grants the services their privileges on a new table by itself. */
async function untilGranted(): Promise<void> {
  for (const { id } of database.members) {
    const service = await connected(database, id, 'holdfast-service-app');
    await until(`services may write to orders on ${id}`, async () =>
      JSON.stringify((await service.query('SHOW GRANTS'))[0]).includes('`orders`'),
    ).finally(() => service.destroy());
  }
}

test('a switchover cuts no connection, and the events continue on the next primary', async () => {
  await createEvents(database);
  const clients = await connectionsAt(address.url, 3);
  const { standby, epoch } = await database.healthy();
  await database.want(standby?.id ?? '');
  await database.changed(epoch);
  await assertEventsRunOnPrimary(database);
  for (const [index, client] of [...clients.values()].entries())
    await client.query('INSERT INTO written VALUES (?)', [200 + index]);
});
