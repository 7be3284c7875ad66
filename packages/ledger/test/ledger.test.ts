/** Tests the ledger's guarantees while its processes, connections and server are killed at random moments. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { createConnection } from 'mysql2/promise';
import { countOf } from '@holdfast/migrator/testing/counts';
import { startCuttingProxy, type CuttingProxy } from '@holdfast/migrator/testing/cutting-proxy';
import { startMariadb, type TestServer } from '@holdfast/mariadb-ha/testing/mariadb';
import { runDrill } from './drill.ts';
import { LedgerProcesses } from './ledger-processes.ts';

describe('the ledger', () => {
  let server: TestServer;
  let proxy: CuttingProxy;
  let ledgers: LedgerProcesses;
  before(async () => {
    server = await startMariadb();
    proxy = await startCuttingProxy(server.port);
    ledgers = await LedgerProcesses.create();
    const connection = await createConnection(server.url());
    await connection.query('CREATE TABLE business (id INT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(190))');
    await connection.end();
  });
  after(async () => {
    await ledgers[Symbol.asyncDispose]();
    await proxy[Symbol.asyncDispose]();
    await server.close();
  });

  it('keeps every guarantee while everything is killed', async () => {
    const databaseUrl = proxy.through(server.url());
    const names = ['one', 'two'];
    for (const name of names) await ledgers.start(name, databaseUrl);
    await ledgers.until('one', 'leading', 'standby');
    await ledgers.until('two', 'leading', 'standby');
    const kill = (name: string) => async (): Promise<void> => {
      await ledgers.end(name);
      await ledgers.start(name, databaseUrl);
    };
    const killServer = async (): Promise<void> => {
      await server.kill();
      await server.start();
    };
    const cut = (moment: 'before' | 'after') => async (): Promise<void> => proxy.cutAt('COMMIT', 3, moment);
    const freeze = (isFrozen: boolean) => async (): Promise<void> => ledgers.freeze('one', isFrozen);
    const frozen = [freeze(true), kill('two'), freeze(false)];
    const round = [cut('after'), kill('one'), cut('before'), killServer, ...frozen];
    const faults = Array.from({ length: countOf('LEDGER_ROUNDS', 1) }, () => round).flat();
    const { violations, entries } = await runDrill({
      application: () => server.url(),
      ledgers,
      names,
      faults,
      seed: 1,
    });
    assert.deepEqual(violations, []);
    assert.ok(entries > 50, `only ${entries} entries were written`);
  });
});
