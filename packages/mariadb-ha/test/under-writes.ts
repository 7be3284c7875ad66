/** The common setup and final checks of multi-server tests under continuous writes. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { asMigrator, begin } from './by-topology.ts';
import { AddressClients, MONEY } from './clients/clients.ts';
import { contradictionsOf } from './clients/history.ts';
import { SqlProxyAddress } from './clients/sql-proxy-address.ts';
import { WriteAddress } from './clients/write-address.ts';
import { assertKept } from './kept-writes.ts';
import type { Differences } from './placed.ts';
import { ReplicatedDatabase } from './replicated.ts';
import { redundant } from './volumes.ts';
import { Writers } from './writers.ts';

export type WorkUnderWrites = (database: ReplicatedDatabase, writers: Writers) => Promise<void>;

/** Runs `work` on three servers that clients write to. */
export async function underWrites(work: WorkUnderWrites, differences: Differences = {}): Promise<void> {
  await using database = await ReplicatedDatabase.create(3, differences);
  await begin(database);
  await using writers = new Writers(database, 4);
  await writers.goOn();
  await work(database, writers);
}

/**
 * Like `underWrites`, and then checks that writes resume, that every server has every acknowledged write, and that
 * clients saw nothing that a single server could not have shown.
 */
export function keepsWrites(
  work: (database: ReplicatedDatabase, writers: Writers, address: WriteAddress) => Promise<void>,
  differences: Differences = {},
): Promise<void> {
  return underWrites(async (database, writers) => {
    // Cloning the third server may kill connections, and faults need a running server to hit.
    await database.complete();
    await asMigrator(database, (migrator) => AddressClients.prepare(migrator));
    await using address = await WriteAddress.open(database, { from: '127.0.0.2' });
    using proxy = await SqlProxyAddress.open(database);
    await using clients = new AddressClients(address.url, address.url, {
      alsoAt: proxy.url,
      payers: database.isMultiPrimary ? 3 : 1,
    });
    await clients.lookAnew();
    await work(database, writers, address);
    await database.healthy();
    await writers.goOn();
    await writers[Symbol.asyncDispose]();
    await clients.lookAnew();
    await clients[Symbol.asyncDispose]();
    await assertKept(database, writers.writes);
    assert.deepEqual(contradictionsOf(clients.history, MONEY), [], database.logs());
  }, differences);
}

/**
 * Like `keepsWrites`, with a subtest for each scenario. They share the servers, because starting those takes longer than most faults. So
 * each must leave all agents running.
 */
export function keepsWritesThrough(
  t: TestContext,
  scenarios: Readonly<Record<string, WorkUnderWrites>>,
  differences: Differences = {},
): Promise<void> {
  return keepsWrites(async (database, writers) => {
    for (const [name, work] of Object.entries(scenarios))
      await t.test(name, async () => {
        await work(database, writers);
        await writers.goOn();
        await redundant(database);
      });
  }, differences);
}

/** A small machine would otherwise apply with one thread. */
export const PARALLEL = { env: { HOLDFAST_DATABASE_SETTINGS: '{"slave_parallel_threads":"8"}' } };
