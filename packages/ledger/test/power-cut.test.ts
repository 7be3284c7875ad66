/** Tests the ledger's guarantees under repeated power cuts, which lose everything that was not synced. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createConnection } from 'mysql2/promise';
import { countOf } from '@holdfast/migrator/testing/counts';
import { startMariadb, type TestServer } from '@holdfast/mariadb-ha/testing/mariadb';
import { OwnDisk } from '@holdfast/testing/own-disk';
import { soak } from '@holdfast/testing/soak';
import { runDrill } from './drill.ts';
import { LedgerProcesses } from './ledger-processes.ts';

const CUTS = countOf('POWER_CUTS', 2);
const MEGABYTES = 400;
const NAME = 'ledger';
/** Other test servers never sync. */
const SYNCING = ['--innodb-flush-method=O_DIRECT'];

const skip = (await OwnDisk.obstacle()) ?? false;

interface Machine {
  readonly disk: OwnDisk;
  readonly server: TestServer;
  readonly ledgers: LedgerProcesses;
}

/** Runs a test with the database and the ledger on their own disk. `options` are for the database server. */
async function onMachine<Result>(
  options: readonly string[],
  work: (machine: Machine) => Promise<Result>,
): Promise<Result> {
  await using disk = await OwnDisk.create(MEGABYTES);
  const temporary = process.env['TMPDIR'];
  process.env['TMPDIR'] = disk.folder;
  const server = await startMariadb(undefined, [...SYNCING, ...options]);
  const ledgers = await LedgerProcesses.create();
  try {
    await ledgers.start(NAME, server.url());
    await ledgers.until(NAME, 'leading');
    disk.sync();
    return await work({ disk, server, ledgers });
  } finally {
    process.env['TMPDIR'] = temporary;
    await ledgers[Symbol.asyncDispose]();
    await server.close();
  }
}

/** Returns the violations. */
async function drill({ disk, server, ledgers }: Machine, cuts: number): Promise<string[]> {
  const connection = await createConnection(server.url());
  await connection.query('CREATE TABLE business (id INT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(190))');
  await connection.end();
  disk.sync();
  const cutPower = async (): Promise<void> => {
    disk.cutPower();
    await Promise.all([server.kill(), ledgers.end(NAME)]);
    disk.startAgain();
    await server.start();
    await ledgers.start(NAME, server.url());
  };
  const faults = Array.from({ length: cuts }, () => cutPower);
  const drilled = { application: () => server.url(), ledgers, names: [NAME], faults, seed: 1 };
  return (await runDrill(drilled)).violations;
}

test('a power cut loses and changes nothing in a log', { skip }, async () => {
  assert.deepEqual(await onMachine([], (machine) => drill(machine, CUTS)), []);
});

soak('a server that delays syncing is caught', async (t) => {
  if (skip !== false) return t.skip(skip);
  const options = ['--innodb-flush-log-at-trx-commit=0'];
  assert.match((await onMachine(options, (machine) => drill(machine, 3))).join(), /lost/);
});
