/**
 * Measures ledger throughput and latency, alternating with two baselines: plain INSERTs of the same size, and NATS
 * JetStream. All three sync before acknowledging, and everything shares this machine.
 */
import { createConnection, type Connection } from 'mysql2/promise';
import type { Ledger } from '@holdfast/ledger/client';
import { itemTable } from '@holdfast/mariadb/tables';
import { LedgerProcesses } from '@holdfast/ledger/testing/ledger-processes';
import { startMariadb } from '@holdfast/mariadb-ha/testing/mariadb';
import type { Bench } from './bench.ts';
import { HOW_TO_GET, startJetStream, type JetStream } from './jetstream.ts';
import {
  BATCH,
  makePlainTable,
  openLoop,
  PAYLOAD,
  plainRate,
  rateOf,
  timed,
  type OpenLoop,
} from './ledger-load.ts';
import { median, spread, type Measurement } from './measurement.ts';
import { cpuSeconds, findProcesses } from './process-cost.ts';

const TURNS = 5;
const ENTRIES = 50_000;
/** The share of the throughput of plain INSERTs. */
const GOAL = 0.7;

const OPEN_RATE = 10_000;
const OPEN_SECONDS = 10;
const OPEN_GOAL = 50;

/** The settings of a managed server, instead of the faster ones that tests use. */
export const DURABLE = [
  '--innodb-flush-method=O_DIRECT',
  '--innodb-log-file-size=96M',
  '--innodb-buffer-pool-size=512M',
];

export const ledger: Bench = {
  title: 'ledger throughput and latency',
  async run(progress) {
    const server = await startMariadb(undefined, DURABLE);
    const ledgers = await LedgerProcesses.create();
    const connection = await createConnection(server.url());
    const jetStream = await startJetStream();
    if (jetStream === undefined) progress(`without NATS JetStream as a peer; to have it: ${HOW_TO_GET}`);
    try {
      await makePlainTable(connection);
      await ledgers.start('ledger', server.url());
      await ledgers.until('ledger', 'leading');
      const client = ledgers.client('ledger');
      const mariadb = findProcesses(`--defaults-file=${server.configuration.paths.defaults}`);
      const cpuTime = (): number => sum([...mariadb, ...findProcesses('ledger', 'serve')].map(cpuSeconds));
      progress(`${TURNS} turns of ${OPEN_RATE} entries a second for ${OPEN_SECONDS} s`);
      const times = await measureTimes(client, jetStream);
      progress(`${TURNS} turns of ${ENTRIES} entries with ${PAYLOAD.length} bytes`);
      const rates = await measureRates({ connection, client, jetStream, cpuTime });
      const { p99: value } = await openTurn(client, 'after');
      const about = 'one more turn, by a client that has had thousands of concurrent appends';
      return [...rates, ...times, { name: 'ledger.p99-after', value, unit: 'ms', about }];
    } finally {
      await jetStream?.[Symbol.asyncDispose]();
      await connection.end();
      await ledgers[Symbol.asyncDispose]();
      await server.close();
    }
  },
};

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

interface Measured {
  readonly connection: Connection;
  readonly client: Ledger;
  readonly jetStream: JetStream | undefined;
  /** Returns the CPU time of the ledger and MariaDB so far, in seconds. */
  readonly cpuTime: () => number;
}

async function measureRates({ connection, client, jetStream, cpuTime }: Measured): Promise<Measurement[]> {
  const rates = {
    plain: [] as number[],
    appended: [] as number[],
    submitted: [] as number[],
    nats: [] as number[],
  };
  const used = { plain: 0, appended: 0 };
  for (let turn = 0; turn < TURNS; turn += 1) {
    const name = String(turn);
    const begin = cpuTime();
    rates.plain.push(await plainRate(connection, ENTRIES, name));
    const middle = cpuTime();
    rates.appended.push(
      await rateOf((key) => client.append('appended', { key, payload: PAYLOAD }), ENTRIES, name),
    );
    used.plain += middle - begin;
    used.appended += cpuTime() - middle;
    await submitAll(connection, turn);
    rates.submitted.push(await timed(ENTRIES, () => client.receipt('submitted', `${turn}-${ENTRIES - 1}`)));
    if (jetStream !== undefined)
      rates.nats.push(await rateOf(() => jetStream.append(PAYLOAD), ENTRIES, name));
  }
  // Goals are upper bounds, so rates are reported as time per entry.
  const each = (found: readonly number[]): number => 1_000_000 / median(found);
  const appended = { value: each(rates.appended), unit: 'µs' };
  return [
    {
      name: 'ledger.append',
      ...appended,
      peer: each(rates.plain),
      goal: each(rates.plain) / GOAL,
      about: `an entry, appended over HTTP: ${spread(rates.appended)} entries a second; peer: rows by plain INSERTs of ${BATCH}, ${spread(rates.plain)}`,
    },
    ...(rates.nats.length === 0
      ? []
      : [
          {
            name: 'ledger.jetstream',
            ...appended,
            peer: each(rates.nats),
            about: `the same; peer: NATS JetStream that syncs always, ${spread(rates.nats)} entries a second`,
          },
        ]),
    {
      name: 'ledger.processor',
      value: (1_000_000 * used.appended) / (TURNS * ENTRIES),
      unit: 'µs',
      peer: (1_000_000 * used.plain) / (TURNS * ENTRIES),
      about: 'CPU time of the ledger and MariaDB per entry, which varies little with machine load',
    },
    {
      name: 'ledger.submitted',
      value: each(rates.submitted),
      unit: 'µs',
      peer: each(rates.plain),
      about: `to number an entry of a transaction: ${spread(rates.submitted)} entries a second`,
    },
  ];
}

/** Inserts all entries in one transaction, to measure how fast they are numbered. */
async function submitAll(connection: Connection, turn: number): Promise<void> {
  await connection.query('START TRANSACTION');
  for (let from = 0; from < ENTRIES; from += BATCH)
    await connection.query(`INSERT INTO ${itemTable} (log, entry_key, payload) VALUES ?`, [
      Array.from({ length: BATCH }, (_, index) => ['submitted', `${turn}-${from + index}`, PAYLOAD]),
    ]);
  await connection.query('COMMIT');
}

function openTurn(client: Ledger, log: string, rate = OPEN_RATE): Promise<OpenLoop> {
  return openLoop((key) => client.append(log, { key, payload: PAYLOAD }), rate, OPEN_SECONDS);
}

async function measureTimes(client: Ledger, jetStream: JetStream | undefined): Promise<Measurement[]> {
  await openTurn(client, 'warm-up', OPEN_RATE / 5);
  const own = [] as OpenLoop[];
  const peers = [] as OpenLoop[];
  for (let turn = 0; turn < TURNS; turn += 1) {
    own.push(await openTurn(client, `open-${turn}`));
    if (jetStream !== undefined)
      peers.push(await openLoop(() => jetStream.append(PAYLOAD), OPEN_RATE, OPEN_SECONDS));
  }
  const figure = (which: keyof OpenLoop): Measurement => {
    const values = own.map((turn) => turn[which]);
    return {
      name: `ledger.${which}`,
      value: median(values),
      unit: 'ms',
      ...(jetStream && { peer: median(peers.map((turn) => turn[which])) }),
      about: `${OPEN_RATE} entries a second in an open loop, ${spread(values)} turns${jetStream ? '; peer: NATS JetStream' : ''}`,
    };
  };
  return [figure('p50'), { ...figure('p99'), goal: OPEN_GOAL }];
}
