/** Compares `holdfast database import` with the `mariadb` client on one dump, in alternating turns on the same server. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { open, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { parseConnectionUrl } from '@holdfast/mariadb';
import { ask } from '../e2e/machine/database/dumps/shop.ts';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { services } from '@holdfast/testing/services';
import type { Bench } from './bench.ts';
import { median, spread, type Measurement } from './measurement.ts';

const MEGABYTES = Number(process.env['IMPORT_MEGABYTES'] ?? 1_000);
const TURNS = Number(process.env['IMPORT_TURNS'] ?? 3);
/** The size of one row in the dump, in bytes. */
const ROW_BYTES = 370;
const TABLES = 4;
const GOAL = 1.2;
const COMMAND_TIMEOUT = 1_800_000;
const SAMPLE_INTERVAL = 200;

const FILE = `name: shop
services: { web: { run: "${services.counter}", instances: { min: 1 } } }
database: { topology: single, memory: 512Mi }
`;

export const importBench: Bench = { title: 'importing a dump, against the mariadb client', run };

async function run(progress: (text: string) => void): Promise<Measurement[]> {
  await using app = await AppFolder.create(FILE);
  await app.must('up', '--detach');
  const url = (await app.must('database', 'url', '--login', 'migrator')).stdout.trim();
  const names = Array.from({ length: TABLES }, (_, index) => `post${index}`);
  for (const name of names) await fill(url, name);
  const file = join(app.path, 'dump.sql');
  await finish(app.start(['database', 'dump', file], COMMAND_TIMEOUT));
  const megabytes = Math.round((await stat(file)).size / 1e6);
  const times = { client: [] as number[], holdfast: [] as number[] };
  const peaks: number[] = [];
  const imports = {
    client: () => withClient(url, file),
    holdfast: async () => void peaks.push(await withHoldfast(app, file)),
  };
  for (let turn = 0; turn < TURNS; turn += 1)
    for (const who of turn % 2 === 0
      ? (['client', 'holdfast'] as const)
      : (['holdfast', 'client'] as const)) {
      await ask(url, `DROP TABLE ${names.join()}`);
      const began = performance.now();
      await imports[who]();
      times[who].push((performance.now() - began) / 1000);
      progress(`${who}: ${times[who].at(-1)?.toFixed(1)} s for ${megabytes} MB`);
    }
  const peer = median(times.client);
  return [
    {
      name: 'import.time',
      value: median(times.holdfast),
      unit: 's',
      peer,
      goal: peer * GOAL,
      about: `${megabytes} MB of SQL (${spread(times.holdfast)}), against the mariadb client (${spread(times.client)})`,
    },
    {
      name: 'import.memory',
      value: Math.max(...peaks),
      unit: 'MB',
      about: "the command's peak resident memory",
    },
  ];
}

/** The rows have numbers, a time, and text with quotes and line breaks, and the table has a secondary index. */
async function fill(url: string, name: string): Promise<void> {
  const rows = Math.round((MEGABYTES * 1e6) / ROW_BYTES / TABLES);
  await ask(
    url,
    `CREATE TABLE ${name} (id INT PRIMARY KEY, author INT, written DATETIME, title VARCHAR(64), body TEXT, KEY (author))`,
    `INSERT INTO ${name} SELECT seq, CRC32(seq) % 10000, '2020-01-01' + INTERVAL seq SECOND, MD5(seq),
       REPEAT(CONCAT(SHA1(seq), ' it''s "Köln";\\n'), 5) FROM seq_1_to_${rows}`,
  );
}

async function withClient(url: string, file: string): Promise<void> {
  const { host, port, user, password, database = '' } = parseConnectionUrl(url);
  await using input = await open(file);
  const client = spawn(
    'mariadb',
    ['--no-defaults', `--host=${host}`, `--port=${port}`, `--user=${user}`, database],
    {
      env: { ...process.env, MYSQL_PWD: password },
      stdio: [input.fd, 'ignore', 'inherit'],
    },
  );
  const [code] = (await once(client, 'close')) as [number | null];
  if (code !== 0) throw new Error(`mariadb ended with ${code}`);
}

/** @returns the peak resident memory in MB */
async function withHoldfast(app: AppFolder, file: string): Promise<number> {
  const running = app.start(['database', 'import', file], COMMAND_TIMEOUT);
  let peak = 0;
  const sample = async (): Promise<void> => {
    const status = await readFile(`/proc/${running.pid}/status`, 'utf8').catch(() => '');
    peak = Math.max(peak, Number(/VmHWM:\s+(\d+)/.exec(status)?.[1] ?? 0) / 1000);
  };
  const timer = setInterval(() => void sample(), SAMPLE_INTERVAL);
  await finish(running).finally(() => clearInterval(timer));
  return peak;
}

async function finish({ result }: ReturnType<AppFolder['start']>): Promise<void> {
  const { code, stderr } = await result;
  if (code !== 0) throw new Error(stderr);
}
