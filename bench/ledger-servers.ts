/**
 * Measures ledger throughput with replication and Galera, alternating with plain INSERTs of the same size. All servers
 * share this machine, and are configured as by `up`.
 */
import { createConnection } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { ReplicatedDatabase } from '@holdfast/mariadb-ha/testing/replicated';
import { LedgerProcesses } from '@holdfast/ledger/testing/ledger-processes';
import type { Bench } from './bench.ts';
import { BATCH, makePlainTable, PAYLOAD, plainRate, rateOf } from './ledger-load.ts';
import { median, spread, type Measurement } from './measurement.ts';

const TURNS = 5;
const ENTRIES = 20_000;
const TOPOLOGIES = ['replication', 'galera'] as const;

export const ledgerServers: Bench = {
  title: 'the ledger on replication and on Galera, beside plain INSERTs',
  async run(progress) {
    const measurements: Measurement[] = [];
    for (const topology of TOPOLOGIES) {
      progress(`${topology}: ${TURNS} turns of ${ENTRIES} entries`);
      measurements.push(await measure(topology));
    }
    return measurements;
  },
};

async function measure(topology: (typeof TOPOLOGIES)[number]): Promise<Measurement> {
  await using database = await ReplicatedDatabase.create(3, topology === 'galera' ? { isGalera: true } : {});
  await using ledgers = await LedgerProcesses.create();
  for (const { id } of database.members) database.start(id);
  // A clone in progress would distort the measurement.
  await database.complete();
  const { primary } = await database.lease();
  const url = database.url(primary ?? '', 'holdfast-migrator');
  const connection = await createConnection(connectionOptions(url));
  try {
    await makePlainTable(connection);
    await ledgers.start('ledger', url);
    await ledgers.until('ledger', 'leading');
    const client = ledgers.client('ledger');
    const plain: number[] = [];
    const appended: number[] = [];
    for (let turn = 0; turn < TURNS; turn += 1) {
      const name = String(turn);
      plain.push(await plainRate(connection, ENTRIES, name));
      appended.push(
        await rateOf((key) => client.append('appended', { key, payload: PAYLOAD }), ENTRIES, name),
      );
    }
    return {
      name: `ledger.${topology}`,
      value: 1_000_000 / median(appended),
      unit: 'µs',
      peer: 1_000_000 / median(plain),
      about: `an entry on three servers: ${spread(appended)} entries a second; peer: rows by plain INSERTs of ${BATCH}, ${spread(plain)}`,
    };
  } finally {
    connection.destroy();
  }
}
