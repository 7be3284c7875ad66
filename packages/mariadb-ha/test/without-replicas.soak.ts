/**
 * Tests writes while no replica can acknowledge them. They wait, or go to the primary alone if the settings allow it.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createConnection, type Connection } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { failoverReadiness } from '../src/cluster/failover-readiness.ts';
import { connected } from './connected.ts';
import type { Differences } from './placed.ts';
import { ReplicatedDatabase } from './replicated.ts';
import { until } from '@holdfast/testing/command';

/** Much longer than a write waits before the primary continues alone, in seconds. */
const WAITS = 8;

/** Returns a primary with one write and no replicas left, and a connection to it. */
async function withoutReplicas(
  differences: Differences,
  work: (database: ReplicatedDatabase, connection: Connection) => Promise<void>,
): Promise<void> {
  await using database = await ReplicatedDatabase.create(3, differences);
  for (const { id } of database.members) database.start(id);
  // A replica that is killed during its first clone needs another one, for which the primary ends the waiting writes.
  await database.complete();
  const { primary } = await database.lease();
  const connection = await createConnection(
    connectionOptions(database.url(primary ?? '', 'holdfast-migrator')),
  );
  connection.on('error', () => undefined);
  try {
    await connection.query('CREATE TABLE written (id BIGINT PRIMARY KEY)');
    const others = [...database.agents].filter(([id]) => id !== primary).map(([, agent]) => agent);
    for (const agent of others) agent.kill('SIGKILL');
    await Promise.all(others.map((agent) => agent.ended));
    await work(database, connection);
  } finally {
    connection.destroy();
  }
}

test('writes wait for a replica', async () => {
  await withoutReplicas({}, async (database, connection) => {
    const write = connection.query('INSERT INTO written VALUES (1)').then(() => 'made');
    const admin = await connected(database, (await database.lease()).primary ?? '', 'holdfast');
    const waited =
      'SELECT 1 FROM information_schema.PROCESSLIST WHERE ID = ? AND INFO IS NOT NULL AND TIME >= ?';
    await until(
      () => `the write has waited: ${database.logs()}`,
      async () => ((await admin.query(waited, [connection.threadId, WAITS]))[0] as unknown[]).length > 0,
    );
    admin.destroy();
    await until(
      () => `status says so: ${database.logs()}`,
      async () => /each write waits/.test(failoverReadiness('replication', await database.lease()).sentence),
    );
    assert.equal(await Promise.race([write, Promise.resolve('waits')]), 'waits');
    for (const { id } of database.members) if (id !== (await database.lease()).primary) database.start(id);
    assert.equal(await write, 'made');
  });
});

test('writes continue on the primary alone if the settings allow it, which is reported, and are replicated later', async () => {
  await withoutReplicas({ env: { HOLDFAST_WITHOUT_REPLICAS: 'write' } }, async (database, connection) => {
    await connection.query('INSERT INTO written VALUES (1)');
    const lease = await database.lease();
    assert.ok(lease.alone);
    assert.match(failoverReadiness('replication', lease).sentence, /stored only on/);
    for (const { id } of database.members) if (id !== lease.primary) database.start(id);
    const { standby, alone } = await database.healthy();
    assert.ok(!alone);
    const replica = await createConnection(connectionOptions(database.url(standby?.id ?? '')));
    try {
      await until(
        'the standby has the write',
        async () => ((await replica.query('SELECT id FROM written'))[0] as unknown[]).length === 1,
      );
    } finally {
      replica.destroy();
    }
  });
});
