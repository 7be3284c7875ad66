/** Compares `holdfast database verify` with `pt-table-checksum` on the same three servers, and measures what it costs. */
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { createConnection } from 'mysql2/promise';
import { pollUntil } from '@holdfast/base';
import { connectionOptions, parseConnectionUrl } from '@holdfast/mariadb';
import { ask } from '../e2e/machine/database/dumps/shop.ts';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { adminUrls, readAll, serverPids, untilRedundant } from '@holdfast/machine/testing/database-sql';
import { services } from '@holdfast/testing/services';
import type { Bench } from './bench.ts';
import { format, median, spread, type Measurement } from './measurement.ts';
import { cpuSeconds, residentMegabytes } from './process-cost.ts';

const MEGABYTES = Number(process.env['VERIFY_MEGABYTES'] ?? 1_000);
const TURNS = Number(process.env['VERIFY_TURNS'] ?? 3);
/** The size of one row on the disk, with its index entry, in bytes. */
const ROW_BYTES = 400;
const TABLES = ['post0', 'post1', 'post2', 'post3'];
const ROWS = Math.round((MEGABYTES * 1e6) / ROW_BYTES / TABLES.length);
const TENTH = Math.round(ROWS / 10);
const BATCH_ROWS = 20_000;
const WRITERS = 4;
const GOALS = { timeRatio: 1.5, lostPercent: 15, memoryRatio: 1.1 } as const;
const MS = { command: 1_800_000, sample: 100, baseline: 5_000, settle: 5_000, rest: 20_000 } as const;

const FILE = `name: shop
services: { web: { run: "${services.counter}", instances: { min: 1 } } }
database: { topology: replication, memory: 256Mi }
`;

type Progress = (text: string) => void;

export const verify: Bench = {
  title: 'comparing three servers, against pt-table-checksum (package percona-toolkit)',
  async run(progress) {
    // A missing program should not show only after the tables are filled.
    await promisify(execFile)('pt-table-checksum', ['--version']);
    await using app = await AppFolder.create(FILE);
    await app.must('up', '--detach');
    await untilRedundant(app);
    const url = (await app.must('database', 'url', '--login', 'migrator')).stdout.trim();
    const columns =
      'id INT PRIMARY KEY, author INT, written DATETIME, score FLOAT, title VARCHAR(64), body TEXT, KEY (author)';
    await ask(url, ...TABLES.map((name) => `CREATE TABLE ${name} (${columns})`));
    await fill(app, url, 1, TENTH);
    const small = await agentMemory(app);
    progress(`a tenth is compared; filling the tables to ${MEGABYTES} MB`);
    await fill(app, url, TENTH + 1, ROWS);
    const large = await agentMemory(app);
    const about = "the largest agent's peak resident memory; the peer is a tenth of the size";
    const memory = {
      name: 'verify.memory',
      value: large,
      unit: 'MB',
      peer: small,
      goal: small * GOALS.memoryRatio,
      about,
    };
    const peer = await ptTableChecksum(app);
    return [
      await times(app, peer, progress),
      await throughput(app, url, peer, progress),
      memory,
      ...(await atRest(app)),
    ];
  },
};

async function fill(app: AppFolder, url: string, first: number, last: number): Promise<void> {
  for (let from = first; from <= last; from += BATCH_ROWS) {
    const rows = `SELECT seq, CRC32(seq) % 10000, '2020-01-01' + INTERVAL seq SECOND, seq / 7, MD5(seq), REPEAT(SHA1(seq), 7)
      FROM seq_${from}_to_${Math.min(last, from + BATCH_ROWS - 1)}`;
    await ask(url, ...TABLES.map((name) => `INSERT INTO ${name} ${rows}`));
  }
  await untilApplied(app);
}

async function untilApplied(app: AppFolder): Promise<void> {
  const sql = `SELECT MAX(id) FROM ${TABLES.at(-1)}`;
  const isApplied = async (): Promise<true | undefined> =>
    new Set(await readAll(app, sql)).size === 1 || undefined;
  await pollUntil(isApplied, {
    interval: MS.sample,
    timeout: MS.command,
    signal: new AbortController().signal,
  });
}

async function holdfast(app: AppFolder): Promise<void> {
  const { code, stdout, stderr } = await app.run(['database', 'verify'], MS.command);
  if (code !== 0) throw new Error(stdout + stderr);
}

/** Returns a function that runs it with its default chunk size, and fails if it finds a difference. */
async function ptTableChecksum(app: AppFolder): Promise<() => Promise<unknown>> {
  const [primary = '', ...replicas] = await adminUrls(app);
  const { user, password, port } = parseConnectionUrl(primary);
  const login = join(app.path, 'login.cnf');
  await writeFile(login, `[client]\nuser=${user}\npassword="${password}"\n`, { mode: 0o600 });
  const dsn = (of: number): string => `h=127.0.0.1,P=${of},F=${login}`;
  await ask(
    primary,
    'CREATE DATABASE percona',
    'CREATE TABLE percona.dsns (id INT AUTO_INCREMENT PRIMARY KEY, parent_id INT, dsn TEXT)',
    ...replicas.map(
      (url) => `INSERT INTO percona.dsns (dsn) VALUES ('${dsn(parseConnectionUrl(url).port)}')`,
    ),
  );
  const args = [
    '--databases=shop',
    '--no-check-binlog-format',
    '--no-version-check',
    `--recursion-method=dsn=${dsn(port)},D=percona,t=dsns`,
    dsn(port),
  ];
  return () => promisify(execFile)('pt-table-checksum', args, { timeout: MS.command });
}

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now();
  await work();
  return (performance.now() - began) / 1_000;
}

async function times(app: AppFolder, peer: () => Promise<unknown>, progress: Progress): Promise<Measurement> {
  const own: number[] = [];
  const other: number[] = [];
  for (let turn = 0; turn < TURNS; turn += 1) {
    own.push(await secondsOf(() => holdfast(app)));
    other.push(await secondsOf(peer));
    progress(`holdfast ${format(own.at(-1) ?? 0)} s, pt-table-checksum ${format(other.at(-1) ?? 0)} s`);
  }
  const about = `${MEGABYTES} MB on three idle servers (${spread(own)}), against pt-table-checksum (${spread(other)})`;
  const goal = median(other) * GOALS.timeRatio;
  return { name: 'verify.time', value: median(own), unit: 's', peer: median(other), goal, about };
}

async function throughput(
  app: AppFolder,
  url: string,
  peer: () => Promise<unknown>,
  progress: Progress,
): Promise<Measurement> {
  const lostDuring = async (work: () => Promise<unknown>): Promise<number> => {
    const before = await writeRate(url, () => delay(MS.baseline));
    const during = await writeRate(url, work);
    const after = await writeRate(url, () => delay(MS.baseline));
    progress(`writes per second: ${[before, during, after].map(format).join(', then ')}`);
    return 100 * (1 - (2 * during) / (before + after));
  };
  const own: number[] = [];
  const other: number[] = [];
  const seconds: number[] = [];
  for (let turn = 0; turn < TURNS; turn += 1) {
    own.push(await lostDuring(async () => seconds.push(await secondsOf(() => holdfast(app)))));
    other.push(await lostDuring(peer));
  }
  return {
    name: 'verify.lost-throughput',
    value: median(own),
    unit: '%',
    peer: median(other),
    goal: GOALS.lostPercent,
    about: `of ${WRITERS} clients that update the compared rows (${spread(own)}), while it takes ${format(median(seconds))} s; against pt-table-checksum`,
  };
}

/** Returns the commits per second while `work` runs. */
async function writeRate(url: string, work: () => Promise<unknown>): Promise<number> {
  const over = new AbortController();
  let commits = 0;
  const clients = Array.from({ length: WRITERS }, async (_, client) => {
    const connection = await createConnection(connectionOptions(url));
    const sql = `UPDATE ${TABLES[client % TABLES.length]} SET score = score + 1 WHERE id = ?`;
    for (; !over.signal.aborted; commits += 1) await connection.query(sql, [Math.ceil(Math.random() * ROWS)]);
    await connection.end();
  });
  const [seconds] = await Promise.all([secondsOf(work).finally(() => over.abort()), ...clients]);
  return commits / seconds;
}

function agentPids(app: AppFolder): number[] {
  return Object.entries(app.pids()).flatMap(([id, pid]) => (/^database-\d+$/.test(id) ? [pid] : []));
}

async function agentMemory(app: AppFolder): Promise<number> {
  const pids = agentPids(app);
  let peak = 0;
  const timer = setInterval(() => (peak = Math.max(peak, ...pids.map(residentMegabytes))), MS.sample);
  await holdfast(app).finally(() => clearInterval(timer));
  return peak;
}

async function atRest(app: AppFolder): Promise<Measurement[]> {
  const pids = [...agentPids(app), ...serverPids(app)];
  const sum = (values: readonly number[]): number => values.reduce((all, one) => all + one, 0);
  const rowsRead =
    "SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME = 'ROWS_READ'";
  const counters = async (): Promise<[cpu: number, rows: number]> => [
    sum(pids.map(cpuSeconds)),
    sum((await readAll(app, rowsRead)).map(Number)),
  ];
  await delay(MS.settle);
  const before = await counters();
  await delay(MS.rest);
  const after = await counters();
  const seconds = MS.rest / 1_000;
  return [
    {
      name: 'verify.rest.cpu',
      value: (100 * (after[0] - before[0])) / seconds,
      unit: '%',
      about: 'of one core, for three agents and servers',
    },
    {
      name: 'verify.rest.rows',
      value: (after[1] - before[1]) / seconds,
      unit: '/s',
      about: 'rows that the three servers read',
    },
  ];
}
