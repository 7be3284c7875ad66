/**
 * Compares Holdfast's defaults for the redo log and the I/O capacity with MariaDB's, under sysbench's write load. Both
 * run on one server with the same data, whose `database.settings` change between the turns.
 */
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { readAll } from '@holdfast/machine/testing/database-sql';
import { services } from '@holdfast/testing/services';
import type { Bench } from './bench.ts';
import { median, spread, type Measurement } from './measurement.ts';
import { sysbench } from './sysbench.ts';

const TURNS = 3;
/** A turn must write more redo than MariaDB's default log holds, in seconds. */
const SECONDS = 40;
const WORKLOAD = [
  'oltp_write_only',
  '--tables=4',
  '--table-size=500000',
  '--threads=16',
  '--rand-type=uniform',
];
const SIDES = { holdfast: '', mariadb: 'innodb_log_file_size: 96M, innodb_io_capacity: 200' } as const;
const PAGES =
  "SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME = 'INNODB_PAGES_WRITTEN'";

const file = (settings: string): string => `name: shop
services:
  web: { run: "${services.counter}", instances: { min: 1 } }
router: { port: 0 }
database: { topology: single, memory: 1Gi, settings: { ${settings} } }
`;

interface Turn {
  readonly rate: number;
  readonly p99: number;
  readonly pages: number;
}

const FIGURES: readonly (readonly [figure: keyof Turn, unit: string])[] = [
  ['rate', 'transactions/s'],
  ['p99', 'ms'],
  ['pages', 'pages written/transaction'],
];

export const settings: Bench = {
  title: "sysbench with Holdfast's defaults for 1 GiB of memory, and with MariaDB's",
  async run(progress) {
    await using app = await AppFolder.create(file(''));
    await app.must('up', '--detach');
    await runWorkload(app, 'prepare');
    const turns: Record<keyof typeof SIDES, Turn[]> = { holdfast: [], mariadb: [] };
    for (let turn = 0; turn < TURNS; turn += 1)
      for (const side of ['mariadb', 'holdfast'] as const) {
        await app.write('holdfast.yaml', file(SIDES[side]));
        await app.must('up');
        turns[side].push(await measure(app));
        progress(`${side}: ${JSON.stringify(turns[side].at(-1))}`);
      }
    return FIGURES.map(([figure, unit]): Measurement => {
      const own = turns.holdfast.map((one) => one[figure]);
      const peer = turns.mariadb.map((one) => one[figure]);
      const about = `${spread(own)}; the peer has MariaDB's redo log and I/O capacity, ${spread(peer)}`;
      return { name: `settings.${figure}`, value: median(own), unit, peer: median(peer), about };
    });
  },
};

async function measure(app: AppFolder): Promise<Turn> {
  await runWorkload(app, 'prewarm');
  const before = Number(await readAll(app, PAGES));
  const report = await runWorkload(app, `--time=${SECONDS}`, '--percentile=99', 'run');
  const [, count, rate] = /transactions:\s+(\d+)\s+\(([\d.]+)/.exec(report) ?? [];
  const pages = (Number(await readAll(app, PAGES)) - before) / Number(count);
  return { rate: Number(rate), p99: Number(/99th percentile:\s+([\d.]+)/.exec(report)?.[1]), pages };
}

async function runWorkload(app: AppFolder, ...args: readonly string[]): Promise<string> {
  const url = (await app.must('database', 'url', '--login', 'migrator')).stdout.trim();
  return sysbench(url, [...WORKLOAD, ...args]);
}
