/** Compares Galera with three writers against one, on rows that no two clients share and on a few that all of them change. */
import { createConnection, type Connection } from 'mysql2/promise';
import { connectionOptions, errorNumber } from '@holdfast/mariadb';
import { asMigrator, begin } from '@holdfast/mariadb-ha/testing/by-topology';
import { ReplicatedDatabase } from '@holdfast/mariadb-ha/testing/replicated';
import type { Bench } from './bench.ts';
import { median, type Measurement } from './measurement.ts';

const CLIENTS = 12;
const HOT_ROWS = 4;
const TURNS = 5;
/** The duration of one turn, in ms. */
const COUNTED = 2_000;
const DEADLOCK = 1213;

/** Returns the row that a client changes. */
const WORKLOADS = { disjoint: (client: number) => client, hot: (client: number) => client % HOT_ROWS };

export const writers: Bench = {
  title: 'transactions on Galera with `writers: all`, against one writer',
  async run(progress) {
    await using one = await start(false);
    await using all = await start(true);
    const primary = (await one.lease()).primary ?? '';
    const measurements: Measurement[] = [];
    for (const [name, rowOf] of Object.entries(WORKLOADS)) {
      const ofOne: Turn[] = [];
      const ofAll: Turn[] = [];
      for (let turn = 0; turn < TURNS; turn += 1) {
        ofOne.push(await measure([one.url(primary)], rowOf));
        ofAll.push(
          await measure(
            all.members.map(({ id }) => all.url(id)),
            rowOf,
          ),
        );
      }
      progress(`${name} rows are measured`);
      const about = `${CLIENTS} clients that read and update a row in a transaction; the peer is one writer`;
      for (const [key, unit] of [
        ['rate', '/s'],
        ['retries', 'per commit'],
      ] as const) {
        const value = median(ofAll.map((turn) => turn[key]));
        const peer = median(ofOne.map((turn) => turn[key]));
        measurements.push({
          name: `writers.${name}.${key}`,
          value,
          unit,
          about,
          ...(peer > 0 ? { peer } : {}),
        });
      }
    }
    return measurements;
  },
};

async function start(isMultiPrimary: boolean): Promise<ReplicatedDatabase> {
  const database = await ReplicatedDatabase.create(3, {
    isGalera: true,
    ...(isMultiPrimary ? { isMultiPrimary } : {}),
  });
  try {
    await begin(database);
    await database.complete();
    await asMigrator(database, async (migrator) => {
      await migrator.query('CREATE OR REPLACE TABLE counter (id INT PRIMARY KEY, value BIGINT NOT NULL)');
      await migrator.query(`INSERT INTO counter SELECT seq, 0 FROM seq_0_to_${CLIENTS}`);
    });
    return database;
  } catch (error) {
    await database[Symbol.asyncDispose]();
    throw error;
  }
}

interface Turn {
  /** Commits per second. */
  readonly rate: number;
  readonly retries: number;
}

/** Spreads the clients evenly over the servers. */
async function measure(urls: readonly string[], rowOf: (client: number) => number): Promise<Turn> {
  let commits = 0;
  let retries = 0;
  const begun = performance.now();
  const clients = Array.from({ length: CLIENTS }, async (_, client) => {
    const connection = await createConnection(connectionOptions(urls[client % urls.length] ?? ''));
    try {
      while (performance.now() - begun < COUNTED)
        if (await increment(connection, rowOf(client))) commits += 1;
        else retries += 1;
    } finally {
      connection.destroy();
    }
  });
  await Promise.all(clients);
  return { rate: (1_000 * commits) / (performance.now() - begun), retries: retries / commits };
}

/** @returns false if the transaction lost a conflict */
async function increment(connection: Connection, row: number): Promise<boolean> {
  try {
    await connection.query('START TRANSACTION');
    await connection.query('SELECT value FROM counter WHERE id = ? FOR UPDATE', [row]);
    await connection.query('UPDATE counter SET value = value + 1 WHERE id = ?', [row]);
    await connection.query('COMMIT');
    return true;
  } catch (error) {
    if (errorNumber(error) !== DEADLOCK) throw error;
    return false;
  }
}
