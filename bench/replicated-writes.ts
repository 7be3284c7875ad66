/**
 * Compares single-row INSERTs through `DATABASE_URL` with those to stock MariaDB. Only one setup runs at a time, so that idle agents take no
 * CPU from the baseline. Each server has the same CPU quota, which stands for its node. `WRITE_QUOTAS=off` lets them share the machine.
 */
import { pollUntil } from '@holdfast/base';
import type { SeveralServers } from '@holdfast/mariadb/options';
import type { Bench } from './bench.ts';
import { format, median, spread, type Measurement } from './measurement.ts';
import { limit } from './reads.ts';
import { sysbench } from './sysbench.ts';
import { holdfast, runSql, stockGalera, stockReplication, type StartServers } from './three-servers.ts';

const CLIENTS = [1, 8, 64];
/** The variables allow a quick trial run. */
const TURNS = Number(process.env['WRITE_TURNS'] ?? 5);
const SECONDS = Number(process.env['WRITE_SECONDS'] ?? 5);
/** The proxy's code has to be compiled, and the replicas have to be relaxed, as in any running application. */
const WARM_UP_SECONDS = 3;
const WORKLOAD = ['oltp_insert', '--table-size=1', '--create-secondary=off'];
const LAST_ROW = 'SELECT MAX(id) FROM sbtest1';

/** The µs per row until the last one is acknowledged, and until every server has applied it. */
type Turn = Readonly<Record<'clients' | 'acknowledged' | 'applied', number>>;

export const replicationWrites = compareWrites('replication', stockReplication());
export const galeraWrites = compareWrites('galera', stockGalera());

function compareWrites(topology: SeveralServers, stock: StartServers): Bench {
  return {
    title: `sustained INSERTs with ${topology}, beside stock MariaDB`,
    async run(progress) {
      const own: Turn[] = [];
      const peer: Turn[] = [];
      const setups = [
        ['stock', stock, peer],
        ['Holdfast', holdfast(topology), own],
      ] as const;
      for (let round = 0; round < TURNS; round += 1)
        for (const [name, start, turns] of setups)
          for await (const turn of turnsOf(start)) {
            const acknowledged = format(1e6 / turn.acknowledged);
            const applied = format(1e6 / turn.applied);
            progress(
              `${name}, ${turn.clients} clients: ${acknowledged}/s acknowledged, ${applied}/s applied`,
            );
            turns.push(turn);
          }
      return CLIENTS.flatMap((clients) => measurementsOf(topology, clients, own, peer));
    },
  };
}

async function* turnsOf(start: StartServers): AsyncGenerator<Turn> {
  await using resources = new AsyncDisposableStack();
  const { writeUrl, adminUrls } = await start(resources);
  const write = (clients: number, seconds: number): Promise<string> =>
    sysbench(writeUrl, [...WORKLOAD, `--threads=${clients}`, `--time=${seconds}`, 'run']);
  await sysbench(writeUrl, [...WORKLOAD, 'prepare']);
  await write(1, WARM_UP_SECONDS);
  if (process.env['WRITE_QUOTAS'] !== 'off') await limit(resources, adminUrls);
  for (const clients of CLIENTS) {
    const report = await write(clients, SECONDS);
    const figure = (label: string): number => Number(new RegExp(`${label}:\\s+([\\d.]+)`).exec(report)?.[1]);
    const perRow = (seconds: number): number => (1e6 * seconds) / figure('transactions');
    const time = figure('total time');
    yield { clients, acknowledged: perRow(time), applied: perRow(time + (await catchUp(adminUrls))) };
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

function measurementsOf(
  topology: SeveralServers,
  clients: number,
  ...sides: readonly (readonly Turn[])[]
): Measurement[] {
  return (['acknowledged', 'applied'] as const).map((figure) => {
    const [own = [], peer = []] = sides.map((turns) =>
      turns.filter((turn) => turn.clients === clients).map((turn) => turn[figure]),
    );
    const ratios = own.map((value, turn) => (peer[turn] ?? 0) / value);
    return {
      name: `${topology}-writes.${figure}.${clients}`,
      value: median(own),
      unit: 'µs',
      peer: median(peer),
      goal: median(peer),
      about: `${format(median(ratios))} of stock MariaDB's throughput, ${spread(ratios)} turns of ${SECONDS} s`,
    };
  });
}
