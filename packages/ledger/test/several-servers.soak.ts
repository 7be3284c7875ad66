/**
 * Tests the ledger's guarantees on several servers, while processes, connections and servers are killed at random
 * moments.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { createConnection } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { writeProxyFiles } from '@holdfast/mariadb-ha/cluster';
import { startTool } from '@holdfast/mariadb-ha/server';
import { ReplicatedDatabase } from '@holdfast/mariadb-ha/testing/replicated';
import { startGalera } from '@holdfast/migrator/testing/galera';
import { startCuttingProxy } from '@holdfast/migrator/testing/cutting-proxy';
import { freePort } from '@holdfast/testing/free-port';
import { eventually, HOST } from '@holdfast/router/testing/haproxy';
import { runDrill, type Drill } from './drill.ts';
import { LedgerProcesses } from './ledger-processes.ts';

const ROUNDS = Number(process.env['HOLDFAST_LEDGER_ROUNDS'] ?? 2);
const SEED = Number(process.env['HOLDFAST_SEED'] ?? 1);
const NAMES = ['one', 'two'];

type Fault = Drill['faults'][number];

/** @param urls the database URL of each ledger process */
async function drill(
  urls: readonly string[],
  { round, ...about }: Pick<Drill, 'application' | 'settings'> & { readonly round: readonly Fault[] },
): Promise<number> {
  await using ledgers = await LedgerProcesses.create();
  const connection = await createConnection(connectionOptions(about.application()));
  await connection.query('CREATE TABLE business (id INT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(190))');
  connection.destroy();
  const start = (index: number): Promise<void> => ledgers.start(NAMES[index] ?? '', urls[index] ?? '');
  for (const index of NAMES.keys()) await start(index);
  for (const name of NAMES) await ledgers.until(name, 'leading', 'standby');
  const kill = (index: number) => async (): Promise<void> => {
    await ledgers.end(NAMES[index] ?? '');
    await start(index);
  };
  const freeze = (isFrozen: boolean) => async (): Promise<void> => ledgers.freeze('one', isFrozen);
  const faults = [kill(0), ...round, freeze(true), kill(1), freeze(false)];
  const { violations, entries } = await runDrill({
    ...about,
    ledgers,
    names: NAMES,
    faults: Array.from({ length: ROUNDS }, () => faults).flat(),
    seed: SEED,
  });
  assert.deepEqual(violations, []);
  return entries;
}

/** Runs the drill on managed servers, where every connection leads to the primary. packages/mariadb-ha/test/faults.soak.ts has a managed Galera cluster. */
async function drillOwn(): Promise<number> {
  await using database = await ReplicatedDatabase.create();
  for (const { id } of database.members) database.start(id);
  const writePort = await freePort();
  const readPort = await freePort();
  const end = new AbortController();
  const file = join(database.folder, 'proxy.cfg');
  await writeProxyFiles(file, { host: HOST, writePort, readPort, members: database.members });
  const searchPath = `${process.env['PATH'] ?? ''}:/usr/sbin`;
  const haproxy = startTool(['haproxy', '-db', '-f', file], { searchPath, scratch: '' }, end.signal);
  await using cutting = await startCuttingProxy(writePort);
  try {
    const { port, id } = database.members[0] ?? assert.fail();
    const application = database.url(id, 'holdfast-migrator').replace(`:${port}/`, `:${writePort}/`);
    const killPrimary = async (): Promise<void> => {
      const { primary } = await database.healthy();
      database.killServer(primary ?? '');
    };
    const killAnother = async (): Promise<void> => {
      const { standby } = await database.healthy();
      database.killServer(standby?.id ?? '');
    };
    await database.complete();
    await eventually('the proxy leads to it', async () => {
      const connection = await createConnection(connectionOptions(application)).catch(() => undefined);
      connection?.destroy();
      return connection !== undefined;
    });
    const cut = (moment: 'before' | 'after') => async (): Promise<void> => cutting.cutAt('COMMIT', 3, moment);
    return await drill(
      NAMES.map(() => cutting.through(application)),
      { application: () => application, round: [cut('after'), killPrimary, cut('before'), killAnother] },
    );
  } finally {
    end.abort();
    await haproxy.done.catch(() => undefined);
  }
}

test('a ledger on replicated servers keeps every guarantee while everything is killed', async (t) => {
  t.diagnostic(`${await drillOwn()} entries`);
});

test('it does so on an external Galera cluster, with each writer on a different server', async (t) => {
  await using cluster = await startGalera(3);
  const urls = cluster.urls;
  let turn = 0;
  const kill = (node: number) => async (): Promise<void> => {
    await cluster.kill(node);
    await cluster.start(node);
  };
  const entries = await drill(urls, {
    application: () => urls[(turn += 1) % urls.length] ?? '',
    settings: ['SET SESSION wsrep_sync_wait = 1'],
    round: [kill(0), kill(1)],
  });
  t.diagnostic(`${entries} entries`);
});
