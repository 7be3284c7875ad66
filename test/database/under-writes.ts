/** Servers that clients write to all the time, as most tests with several servers begin and end. */
import assert from 'node:assert/strict';
import { createConnection, type Connection } from 'mysql2/promise';
import { connectionOptions } from '../../src/database/connection-url.ts';
import { AddressClients, MONEY } from './clients/clients.ts';
import { contradictionsOf } from './clients/history.ts';
import { WriteAddress } from './clients/write-address.ts';
import { assertKept } from './kept-writes.ts';
import { ReplicatedDatabase, type Differences } from './replicated.ts';
import { until } from './verb.ts';
import { Writers } from './writers.ts';

export type WorkUnderWrites = (database: ReplicatedDatabase, writers: Writers) => Promise<void>;

/** Works with three servers that clients write to. */
export async function underWrites(work: WorkUnderWrites, differences: Differences = {}): Promise<void> {
  await using database = await ReplicatedDatabase.create(3, differences);
  for (const { id } of database.members) database.start(id);
  await database.healthy();
  await asMigrator(database, (migrator) =>
    migrator.query('CREATE TABLE IF NOT EXISTS written (id BIGINT PRIMARY KEY)').then(() => undefined),
  );
  await using writers = new Writers(database, 4);
  await writers.goOn();
  await work(database, writers);
}

/**
 * The same. After that writes go on, every server has all that was acknowledged, and clients at the address for writes have seen nothing
 * that one server alone could not have shown.
 */
export function keepsWrites(work: WorkUnderWrites, differences: Differences = {}): Promise<void> {
  return underWrites(async (database, writers) => {
    await asMigrator(database, (migrator) => AddressClients.prepare(migrator));
    await using address = await WriteAddress.open(database, { from: '127.0.0.2' });
    await using clients = new AddressClients(address.url, address.url);
    await clients.lookAnew();
    await work(database, writers);
    await database.healthy();
    await writers.goOn();
    await writers[Symbol.asyncDispose]();
    await clients.lookAnew();
    await clients[Symbol.asyncDispose]();
    await assertKept(database, writers.writes);
    assert.deepEqual(contradictionsOf(clients.history, MONEY), [], database.told());
  }, differences);
}

/**
 * Repeats the work, as an application has to: a Galera cluster refuses it at the end of a copy, and when a busy machine has kept
 * its servers from answering each other for a second.
 */
async function asMigrator(
  database: ReplicatedDatabase,
  work: (migrator: Connection) => Promise<void>,
): Promise<void> {
  let refusal: unknown;
  await until(
    () => `the tables are made: ${String(refusal)}\n${database.told()}`,
    () =>
      atPrimary(database, work).then(
        () => true,
        (error: unknown) => {
          if (database.topology !== 'galera') throw error;
          refusal = error;
          return false;
        },
      ),
  );
}

async function atPrimary(
  database: ReplicatedDatabase,
  work: (migrator: Connection) => Promise<void>,
): Promise<void> {
  const { primary } = await database.lease();
  const migrator = await createConnection(
    connectionOptions(database.url(primary ?? '', 'holdfast-migrator')),
  );
  try {
    await work(migrator);
  } finally {
    migrator.destroy();
  }
}
