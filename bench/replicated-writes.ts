/**
 * Compares single-row INSERTs through Holdfast with stock MariaDB. The setups between the two add one difference each, which shows
 * what it costs. Only one setup runs at a time, so that idle agents take no CPU from the baseline.
 */
import { pollUntil } from '../src/base/poll.ts';
import type { Bench } from './bench.ts';
import { format, median, spread, type Measurement } from './measurement.ts';
import { sysbench } from './sysbench.ts';
import { holdfast, runSql, stockGalera, stockReplication, type StartServers } from './three-servers.ts';

const CLIENTS = [1, 8, 64];
/** The variables allow a quick trial run. */
const TURNS = Number(process.env['WRITE_TURNS'] ?? 3);
const SECONDS = Number(process.env['WRITE_SECONDS'] ?? 20);
const BASELINE = 'stock';
const GOAL_RATIOS = { sustained: 1 / 0.95, latency: 1.1 };
const WORKLOAD = ['oltp_insert', '--table-size=1', '--create-secondary=off'];
const LAST_ROW = 'SELECT MAX(id) FROM sbtest1';
const REPLICA_BINLOG = '--log-slave-updates';

interface Turn {
  readonly setup: string;
  readonly clients: number;
  /** The µs per row, until the last server has applied them. A backlog therefore gains nothing. */
  readonly sustained: number;
  /** The mean, in ms. */
  readonly latency: number;
  /** The seconds that the replicas needed after the last write. */
  readonly backlog: number;
}

export const replicationWrites = compareWrites('replication', [
  stockReplication(BASELINE),
  stockReplication('replica-binlog', [REPLICA_BINLOG]),
  stockReplication('parallel-apply', [
    REPLICA_BINLOG,
    '--slave-parallel-threads=32',
    '--slave-parallel-mode=conservative',
  ]),
  holdfast('replication'),
]);

export const galeraWrites = compareWrites('galera', [stockGalera(BASELINE), holdfast('galera')]);

function compareWrites(topology: string, setups: readonly StartServers[]): Bench {
  return {
    title: `sustained INSERTs with ${topology}, beside stock MariaDB`,
    async run(progress) {
      const turns: Turn[] = [];
      for (let round = 0; round < TURNS; round += 1)
        for (const start of setups)
          for await (const turn of turnsOf(start)) {
            const { setup, clients, sustained, latency, backlog } = turn;
            progress(
              `${setup}, ${clients} clients: ${format(1e6 / sustained)}/s, ${latency} ms, ${format(backlog)} s behind`,
            );
            turns.push(turn);
          }
      return measurementsOf(topology, turns);
    },
  };
}

async function* turnsOf(start: StartServers): AsyncGenerator<Turn> {
  await using resources = new AsyncDisposableStack();
  const { writeUrls, adminUrls } = await start(resources);
  await sysbench(Object.values(writeUrls)[0] ?? '', [...WORKLOAD, 'prepare']);
  for (const clients of CLIENTS)
    for (const [setup, url] of Object.entries(writeUrls)) {
      const report = await sysbench(url, [...WORKLOAD, `--threads=${clients}`, `--time=${SECONDS}`, 'run']);
      const figure = (label: string): number =>
        Number(new RegExp(`${label}:\\s+([\\d.]+)`).exec(report)?.[1]);
      const backlog = await catchUp(adminUrls);
      const sustained = (1e6 * (figure('total time') + backlog)) / figure('transactions');
      yield { setup, clients, sustained, latency: figure('avg'), backlog };
    }
}

/** Returns the seconds until every replica has the primary's last row. */
async function catchUp([primary = '', ...replicas]: readonly string[]): Promise<number> {
  const began = performance.now();
  const last = await runSql(primary, LAST_ROW);
  for (const replica of replicas) {
    const hasLast = async (): Promise<boolean> => (await runSql(replica, LAST_ROW)) === last;
    if (!(await pollUntil(hasLast, { interval: 100, timeout: 900_000 })))
      throw new Error('a replica has not caught up');
  }
  return (performance.now() - began) / 1000;
}

function measurementsOf(topology: string, turns: readonly Turn[]): Measurement[] {
  const { peers = [], others = [] } = Object.groupBy(turns, ({ setup }) =>
    setup === BASELINE ? 'peers' : 'others',
  );
  const groups = Map.groupBy(others, ({ setup, clients }) => `${topology}-writes.${setup}.${clients}`);
  return [...groups].flatMap(([name, group]) =>
    (['sustained', 'latency'] as const).map((figure) => {
      const own = group.map((turn) => turn[figure]);
      const peer = peers.filter(({ clients }) => clients === group[0]?.clients).map((turn) => turn[figure]);
      return {
        name: `${name}.${figure}`,
        value: median(own),
        unit: figure === 'latency' ? 'ms' : 'µs',
        peer: median(peer),
        ...(group[0]?.setup === 'proxy' && { goal: GOAL_RATIOS[figure] * median(peer) }),
        about: `${spread(own)} turns of ${SECONDS} s; stock MariaDB ${spread(peer)}`,
      };
    }),
  );
}
