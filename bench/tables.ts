/** Measures the CPU time of the database's operations with 300 tables, and with ten times as many. */
import { setTimeout as delay } from 'node:timers/promises';
import { orUndefined, pollUntil } from '@holdfast/base';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { untilRedundant, write } from '@holdfast/machine/testing/database-sql';
import { services } from '@holdfast/testing/services';
import type { Bench } from './bench.ts';
import { format } from './measurement.ts';
import { childrenCpuSeconds, cpuSeconds } from './process-cost.ts';

const TABLES = 300;
const FACTOR = 10;
const REST_MS = 10_000;
const COMMAND_TIMEOUT_MS = 1_800_000;

const FILE = `name: shop
services:
  web: { run: "${services.counter}", instances: { min: 1 } }
database: { topology: replication, instances: 3, memory: 256Mi }
backup: { to: ./backups }
`;

/** Both values are in seconds. */
type Cost = Readonly<Record<'cpu' | 'wall', number>>;

export const tables: Bench = {
  title: 'comparing, switchover, base backup, restore and rest with ten times the tables',
  async run(progress) {
    const usual = await costsWith(TABLES, progress);
    const large = await costsWith(FACTOR * TABLES, progress);
    return [...large].map(([name, { cpu, wall }]) => {
      const peer = usual.get(name) ?? { cpu: Number.NaN, wall: Number.NaN };
      return {
        name: `tables.${name}`,
        value: cpu,
        unit: 's',
        peer: peer.cpu,
        goal: FACTOR * peer.cpu,
        about: `CPU time with ${FACTOR * TABLES} tables, in ${format(wall)} s; peer: ${TABLES} tables, in ${format(peer.wall)} s`,
      };
    });
  },
};

async function costsWith(count: number, progress: (text: string) => void): Promise<Map<string, Cost>> {
  await using app = await AppFolder.create(FILE);
  const command = async (...args: string[]): Promise<void> => {
    const { code, stdout, stderr } = await app.run(args, COMMAND_TIMEOUT_MS);
    if (code !== 0) throw new Error(`${args.join(' ')} ended with ${code}: ${stdout}${stderr}`);
  };
  const costs = new Map<string, Cost>();
  const measure = async (name: string, work: () => Promise<unknown>): Promise<void> => {
    const before = cpuOf(app);
    const began = performance.now();
    await work();
    const cost = { cpu: cpuOf(app) - before, wall: (performance.now() - began) / 1_000 };
    costs.set(name, cost);
    progress(`${count} tables, ${name}: ${format(cost.cpu)} s of CPU in ${format(cost.wall)} s`);
  };
  await command('up', '--detach');
  await untilSettled(app);
  await measure('create', () => write(app, ...Array.from({ length: count }, (_, n) => tableSql(n)).flat()));
  // It has to wait until the new tables are compared.
  await measure('first-switchover', () => command('database', 'switchover'));
  for (const [name, work] of Object.entries({
    compare: () => command('database', 'verify'),
    switchover: () => command('database', 'switchover'),
    'base-backup': () => command('backup', 'now'),
    rest: () => delay(REST_MS),
    restore: () => command('restore', '--to', 'latest', '--yes'),
  })) {
    await untilSettled(app);
    await measure(name, work);
  }
  return costs;
}

function tableSql(number: number): string[] {
  return [
    `CREATE TABLE t${number} (id INT PRIMARY KEY, name VARCHAR(40), KEY (name))`,
    `INSERT INTO t${number} SELECT seq, MD5(seq) FROM seq_1_to_10`,
  ];
}

/** Waits for the comparisons and base backups that Holdfast starts by itself, so that the next figure does not include them. */
async function untilSettled(app: AppFolder): Promise<void> {
  const isSettled = async (): Promise<boolean> => {
    const { database, backup } = await app.status();
    return (
      database.comparison?.state === 'equal' && backup?.state === 'ready' && backup.progress === undefined
    );
  };
  if ((await pollUntil(isSettled, { interval: 500, timeout: COMMAND_TIMEOUT_MS })) === undefined)
    throw new Error('the database does not settle');
  await untilRedundant(app);
}

/** Adds up the application's processes and the commands, including those that have exited. */
function cpuOf(app: AppFolder): number {
  return app
    .processes()
    .map(({ pid }) => orUndefined(() => cpuSeconds(pid) + childrenCpuSeconds(pid)) ?? 0)
    .reduce((sum, seconds) => sum + seconds, childrenCpuSeconds());
}
