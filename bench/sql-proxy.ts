/**
 * Compares a service's `DATABASE_URL` with the path that a service without the SQL proxy has: HAProxy with several servers, and none
 * with a single one. The two take turns on the same servers.
 */
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { createConnection, type Connection } from 'mysql2/promise';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { untilRedundant } from '@holdfast/machine/testing/database-sql';
import { checkOut } from '@holdfast/testing/released';
import { services } from '@holdfast/testing/services';
import type { Bench } from './bench.ts';
import { format, median, spread, type Measurement } from './measurement.ts';
import { anonymousMegabytes, cpuSeconds, residentMegabytes } from './process-cost.ts';
import { sysbench } from './sysbench.ts';

/** The variables allow a quick trial run. */
const TURNS = Number(process.env['PROXY_TURNS'] ?? 5);
const SECONDS = Number(process.env['PROXY_SECONDS'] ?? 3);
const TOPOLOGIES = process.env['PROXY_TOPOLOGIES']?.split(',') ?? ['replication', 'single'];
const ONLY = new RegExp(process.env['PROXY_WORKLOADS'] ?? '');
const TABLE = '--table-size=50000';
const CONNECTIONS = 100;
const MOST_MEGABYTES = 50;

const SCRIPTS = {
  'connect.lua': `function thread_init() driver = sysbench.sql.driver() end
    function event() local db = driver:connect(); db:query("SELECT c FROM sbtest1 WHERE id = 7"); db:disconnect() end`,
  // 50,000 rows of 1,000 bytes.
  'large.lua': `function thread_init() db = sysbench.sql.driver():connect() end
    function event() db:query("SELECT REPEAT('x', 1000) FROM sbtest1") end`,
};

interface Workload {
  readonly name: string;
  readonly args: readonly string[];
  /** The least part of the baseline's throughput. */
  readonly share: number;
}

function workloadsIn(folder: string): Workload[] {
  const threads = (name: string, args: string[]): Workload[] =>
    [1, 16].map((count) => ({ name: `${name}.${count}`, args: [...args, `--threads=${count}`], share: 0.9 }));
  return [
    ...threads('point-select', ['oltp_point_select', TABLE]),
    ...threads('read-write', ['oltp_read_write', TABLE]),
    ...threads('connect', [join(folder, 'connect.lua')]),
    { name: 'large-result', args: [join(folder, 'large.lua')], share: 0.7 },
  ].filter(({ name }) => ONLY.test(name));
}

export const sqlProxy: Bench = {
  title: 'sysbench through the SQL proxy, beside the path without it',
  async run(progress) {
    await using folder = await mkdtempDisposable(join(tmpdir(), 'holdfast-sql-proxy-'));
    for (const [name, text] of Object.entries(SCRIPTS)) await writeFile(join(folder.path, name), text);
    const measurements: Measurement[] = [];
    for (const topology of TOPOLOGIES)
      measurements.push(...(await measure(topology, workloadsIn(folder.path), progress)));
    return measurements;
  },
};

/** The same proxy takes turns with and without `database.queryStatistics`. */
export const queryStatistics: Bench = {
  title: 'sysbench through the SQL proxy, with and without its statistics',
  async run(progress) {
    await using app = await AppFolder.create(fileOf('single'));
    await app.must('up', '--detach');
    const migrator = (await app.must('database', 'url', '--login', 'migrator')).stdout.trim();
    await sysbench(migrator, ['oltp_read_write', TABLE, 'prepare']);
    const url = (await app.must('run', 'web', '--', 'printenv', 'DATABASE_URL')).stdout.trim();
    const workloads = ['oltp_point_select', 'oltp_read_write'].flatMap((script) =>
      [1, 16].map((threads) => ({ script, threads, peer: [] as number[], own: [] as number[] })),
    );
    for (let turn = 0; turn < 2 * TURNS; turn += 1) {
      // The order changes with each pair, which cancels a drift of the machine's speed.
      const side = turn % 4 === 0 || turn % 4 === 3 ? 'own' : 'peer';
      await app.write('holdfast.yaml', fileOf(`single, queryStatistics: ${side === 'own'}`));
      await app.must('up', '--detach');
      for (const workload of workloads) {
        // Text statements are the costlier kind, because each has its own values.
        const args = [workload.script, TABLE, '--db-ps-mode=disable', `--threads=${workload.threads}`];
        workload[side].push(microsecondsOf(await sysbench(url, [...args, `--time=${SECONDS}`, 'run'])));
      }
      progress(`turn ${turn + 1} of ${2 * TURNS}`);
    }
    return workloads.map(({ script, threads, own, peer }) => ({
      name: `query-statistics.${script.replace('oltp_', '').replace('_', '-')}.${threads}`,
      value: median(own),
      unit: 'µs',
      peer: median(peer),
      goal: median(peer) / 0.97,
      about: `${spread(own)} turns of ${SECONDS} s; without the statistics ${spread(peer)}`,
    }));
  },
};

/** The release whose proxy is the baseline. */
const EARLIER = '9b2e9b6c';
const POOL = { connections: 1_000, interval: 500 } as const;

/** Both versions run from their sources, and take turns with a replicated database each. */
export const sqlProxyBeside: Bench = {
  title: `the SQL proxy beside that of ${EARLIER}`,
  async run(progress) {
    await using folder = await mkdtempDisposable(join(tmpdir(), 'holdfast-sql-proxy-'));
    for (const [name, text] of Object.entries(SCRIPTS)) await writeFile(join(folder.path, name), text);
    await using earlier = await checkOut(EARLIER);
    if (earlier === undefined) throw new Error(`this clone lacks ${EARLIER}`);
    // With the default `back_log`, the earlier proxy leaves some of a thousand connections waiting until they time out.
    const file = fileOf(
      'replication, failoverTimeout: 20s, settings: { max_connections: 2000, back_log: 2000 }',
    );
    await using peer = await AppFolder.create(file, { program: earlier.program });
    await using own = await AppFolder.create(file, {
      program: join(import.meta.dirname, '../bin/holdfast.js'),
    });
    const sides = [await prepared(peer), await prepared(own)];
    const compare = async (
      name: string,
      unit: 'µs' | 'ms',
      most: number,
      time: (side: Side) => Promise<number>,
    ): Promise<Measurement> => {
      const times: number[][] = [[], []];
      for (let turn = 0; turn < TURNS; turn += 1)
        for (const index of turn % 2 === 0 ? [0, 1] : [1, 0])
          times[index]?.push(await time(sides[index] as Side));
      const [before = [], now = []] = times;
      progress(`${name}: ${format(median(now) / median(before))} of the time`);
      const about = `${spread(now)}; ${EARLIER} ${spread(before)}`;
      return {
        name: `sql-proxy-beside.${name}`,
        value: median(now),
        unit,
        peer: median(before),
        goal: most * median(before),
        about,
      };
    };
    const measurements: Measurement[] = [];
    for (const { name, args } of workloadsIn(folder.path))
      measurements.push(
        await compare(name, 'µs', 1, async ({ url }) =>
          microsecondsOf(await sysbench(url, [...args, `--time=${SECONDS}`, 'run'])),
        ),
      );
    if (ONLY.test('switchover')) measurements.push(await compare('switchover', 'ms', 1.5, switchoverPause));
    return measurements;
  },
};

interface Side {
  readonly app: AppFolder;
  readonly url: string;
}

async function prepared(app: AppFolder): Promise<Side> {
  await app.must('up', '--detach');
  await untilRedundant(app);
  const url = async (...args: string[]): Promise<string> => (await app.must(...args)).stdout.trim();
  await sysbench(await url('database', 'url', '--login', 'migrator'), ['oltp_read_write', TABLE, 'prepare']);
  return { app, url: await url('run', 'web', '--', 'printenv', 'DATABASE_URL') };
}

/** Returns the longest wait of a statement, in ms. Each connection has a setting and a prepared statement, and is in use. */
async function switchoverPause({ app, url }: Side): Promise<number> {
  await untilRedundant(app);
  const pool: Connection[] = [];
  while (pool.length < POOL.connections) {
    const connection = await createConnection(url);
    await connection.query(`SET NAMES utf8mb4, time_zone = '+01:00'`);
    pool.push(connection);
  }
  let longest = 0;
  let isOver = false;
  const clients = pool.map(async (connection, index) => {
    await delay((index / pool.length) * POOL.interval);
    for (let isLast = false; !isLast; await delay(POOL.interval)) {
      const start = performance.now();
      isLast = isOver;
      await connection.execute('SELECT c FROM sbtest1 WHERE id = ?', [index + 1]);
      longest = Math.max(longest, performance.now() - start);
    }
    await connection.end();
  });
  await delay(4 * POOL.interval);
  longest = 0;
  await app.must('database', 'switchover');
  isOver = true;
  await Promise.all(clients);
  return longest;
}

function fileOf(database: string): string {
  return `name: shop
services:
  web: { run: "${services.counter}", instances: { min: 1 } }
database: { topology: ${database}, memory: 256Mi }
`;
}

async function measure(
  topology: string,
  workloads: readonly Workload[],
  progress: (text: string) => void,
): Promise<Measurement[]> {
  await using app = await AppFolder.create(fileOf(topology));
  await app.must('up', '--detach');
  if (topology !== 'single') await untilRedundant(app);
  const url = async (...args: string[]): Promise<string> => (await app.must(...args)).stdout.trim();
  await sysbench(await url('database', 'url', '--login', 'migrator'), ['oltp_read_write', TABLE, 'prepare']);
  const paths = {
    peer: await url('database', 'url', '--login', 'web'),
    own: await url('run', 'web', '--', 'printenv', 'DATABASE_URL'),
  };
  const pid = app.pids()['sql-proxy'] ?? 0;
  const measurements = [await memoryOf(`sql-proxy.${topology}.memory`, pid, paths.own)];
  for (const { name, args, share } of workloads) {
    const times = { peer: [] as number[], own: [] as number[] };
    const cpuBefore = cpuSeconds(pid);
    const run = [...args, `--time=${SECONDS}`, 'run'];
    for (let turn = 0; turn < TURNS; turn += 1)
      for (const side of ['peer', 'own'] as const)
        times[side].push(microsecondsOf(await sysbench(paths[side], run)));
    const value = median(times.own);
    const peer = median(times.peer);
    const cpu = (value * (cpuSeconds(pid) - cpuBefore)) / (TURNS * SECONDS);
    progress(
      `${topology} ${name}: ${format(peer / value)} of the throughput, with ${format(cpu)} µs of the proxy's CPU each`,
    );
    const about = `${spread(times.own)} turns of ${SECONDS} s; without the proxy ${spread(times.peer)}`;
    measurements.push({
      name: `sql-proxy.${topology}.${name}`,
      value,
      unit: 'µs',
      peer,
      goal: peer / share,
      about,
    });
  }
  return [...measurements, await memoryOf(`sql-proxy.${topology}.memory-after-load`, pid, paths.own)];
}

function microsecondsOf(report: string): number {
  const figure = (label: string): number => Number(new RegExp(`${label}:\\s+([\\d.]+)`).exec(report)?.[1]);
  return (1e6 * figure('total time')) / figure('total number of events');
}

/** The resident size includes Node's program, which all of Holdfast's processes on a host share. */
async function memoryOf(name: string, pid: number, url: string): Promise<Measurement> {
  const connections = await Promise.all(Array.from({ length: CONNECTIONS }, () => createConnection(url)));
  await Promise.all(connections.map((connection) => connection.query('SELECT * FROM sbtest1 LIMIT 100')));
  const value = anonymousMegabytes(pid);
  const resident = residentMegabytes(pid);
  await Promise.all(connections.map((connection) => connection.end()));
  return {
    name,
    value,
    unit: 'MB',
    goal: MOST_MEGABYTES,
    about: `its own memory with ${CONNECTIONS} connections; ${format(resident)} MB are resident`,
  };
}
