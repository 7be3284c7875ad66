/**
 * Measures each topology on a host whose CPU is about 30 times oversubscribed. A client offers two writes a second at
 * DATABASE_URL. HOLDFAST_OVERLOAD_SECONDS and HOLDFAST_OVERLOAD_TOPOLOGIES select a shorter run.
 */
import { spawn } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { createConnection, type Connection } from 'mysql2/promise';
import { leaseFolder } from '@holdfast/machine/testing';
import { connectionOptions, timedQuery } from '@holdfast/mariadb';
import { FileLeaseStore } from '@holdfast/mariadb-ha/cluster';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { services } from '@holdfast/testing/services';
import type { Bench } from './bench.ts';
import type { Measurement } from './measurement.ts';

const SECONDS = Number(process.env['HOLDFAST_OVERLOAD_SECONDS'] ?? 300);
const TOPOLOGIES = (process.env['HOLDFAST_OVERLOAD_TOPOLOGIES'] ?? 'replication,galera,single').split(',');
const LOOPS_PER_CORE = 30;
/** These three durations are in ms. */
const WRITE_INTERVAL = 500;
const WRITE_TIMEOUT = 60_000;
const RECOVERY_LIMIT = 180_000;

export const overload: Bench = {
  title: 'a database beside 30 busy loops for each core',
  run: async (progress) => {
    const measurements: Measurement[] = [];
    for (const topology of TOPOLOGIES) {
      progress(`${topology}: ${SECONDS} s of overload`);
      measurements.push(...(await measure(topology)));
    }
    const peer = measurements.find(({ name }) => name === 'overload.single.writes')?.value;
    return measurements.map((one) =>
      peer !== undefined && one.name.endsWith('.writes') ? { ...one, peer } : one,
    );
  },
};

async function measure(topology: string): Promise<Measurement[]> {
  await using app = await AppFolder.create(
    `name: shop\nservices:\n  web: { run: "${services.counter}" }\ndatabase: { topology: ${topology} }\n`,
  );
  await app.must('up', '--detach');
  const isReplicated = topology !== 'single';
  if (isReplicated) await untilHealthy(app);
  const url = (await app.must('database', 'url', '--login', 'migrator')).stdout.trim();
  const epoch = async (): Promise<number> => (await new FileLeaseStore(leaseFolder(app.state)).read()).epoch;
  const before = await epoch();
  const times = await underLoad(url);
  const recovery = isReplicated ? await untilHealthy(app) : 0;
  const pause = Math.max(...times.slice(1).map((at, index) => at - (times[index] ?? at))) / 1_000;
  const figure = (name: string, value: number, unit: string, about: string): Measurement => ({
    name: `overload.${topology}.${name}`,
    value,
    unit,
    about,
  });
  const replicated = [
    { ...figure('failovers', (await epoch()) - before, '', 'changes of the primary'), goal: 2 },
    {
      ...figure('recovery', recovery, 's', 'from the end of the load until all members are healthy'),
      goal: 60,
    },
  ];
  return [
    figure('writes', times.length - 2, '', `acknowledged, of ${(SECONDS * 1_000) / WRITE_INTERVAL} offered`),
    { ...figure('pause', pause, 's', 'longest time without an acknowledged write'), goal: 30 },
    ...(isReplicated ? replicated : []),
  ];
}

/** Returns the times, in ms, of the load's start, of each acknowledged write, and of the load's end. */
async function underLoad(url: string): Promise<number[]> {
  const client = new Client(url);
  if (!(await client.run('CREATE TABLE written (id SERIAL PRIMARY KEY)')))
    throw new Error('no table was created');
  // The scheduler shares the CPU between sessions, so each loop gets one, as each of Holdfast's processes has.
  const loops = Array.from({ length: LOOPS_PER_CORE * availableParallelism() }, () =>
    spawn('timeout', [String(SECONDS + 30), 'sh', '-c', 'while :; do :; done'], {
      detached: true,
      stdio: 'ignore',
    }),
  );
  const times = [performance.now()];
  const end = performance.now() + SECONDS * 1_000;
  try {
    while (performance.now() < end) {
      const next = delay(WRITE_INTERVAL);
      if (await client.run('INSERT INTO written () VALUES ()')) times.push(performance.now());
      await next;
    }
    return [...times, performance.now()];
  } finally {
    client.close();
    for (const loop of loops) loop.kill();
  }
}

/** A client that reconnects after any failure, as an application does. */
class Client {
  readonly #url: string;
  #connection: Connection | undefined;

  constructor(url: string) {
    this.#url = url;
  }

  async run(sql: string): Promise<boolean> {
    try {
      this.#connection ??= (await createConnection(connectionOptions(this.#url))).on(
        'error',
        () => undefined,
      );
      await timedQuery(this.#connection, { sql, timeout: WRITE_TIMEOUT });
      return true;
    } catch {
      this.close();
      return false;
    }
  }

  close(): void {
    this.#connection?.destroy();
    this.#connection = undefined;
  }
}

/** Returns the seconds until `database status` passes with three ready members. */
async function untilHealthy(app: AppFolder): Promise<number> {
  const since = performance.now();
  while (performance.now() - since < RECOVERY_LIMIT) {
    const { code, stdout } = await app.run(['database', 'status']);
    if (code === 0 && stdout.match(/ ready /g)?.length === 3 && !stdout.includes('has grown')) break;
    await delay(1_000);
  }
  return (performance.now() - since) / 1_000;
}
