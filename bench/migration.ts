/**
 * Measures `holdfast migrate run` on an empty database, with and without cached dry runs. The baselines are the
 * `mariadb` client, which keeps no journal, and Flyway and Liquibase if they are available. Whole processes are timed
 * in alternation, on a server that makes every commit durable.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { startMariadb, testAccounts, type TestServer } from '@holdfast/mariadb-ha/testing/mariadb';
import { program as holdfast } from '@holdfast/testing/programs';
import { services } from '@holdfast/testing/services';
import type { Bench } from './bench.ts';
import { median, spread, type Measurement } from './measurement.ts';
import { migrationHistory } from './migration-history.ts';
import { makeMigrationPeers, type MigrationPeer } from './migration-peers.ts';

interface Size {
  readonly files: number;
  readonly rounds: number;
}

const USUAL: Size = { files: 120, rounds: 5 };
const LARGE: Size = { files: 1_200, rounds: 1 };
/** The goals, as multiples of the plain client's time. */
const GOALS = { cold: 3, cached: 1.5 } as const;
/** A run that takes longer is killed, and the benchmark fails. */
const RUN_TIMEOUT_MS = 300_000;

export const migration: Bench = benchOf(USUAL);
export const migrationSize: Bench = benchOf(LARGE);

function benchOf(size: Size): Bench {
  return {
    title: `a history of ${size.files} migrations, beside the mariadb client`,
    async run(progress) {
      const server = await startMariadb(testAccounts, ['--innodb-flush-method=fsync']);
      const folder = await mkdtemp(join(tmpdir(), 'holdfast-bench-migration-'));
      const peersFolder = await mkdtemp(join(tmpdir(), 'holdfast-bench-peers-'));
      try {
        const history = migrationHistory(size.files);
        for (const [file, text] of history) await writeFile(join(folder, file), text);
        const withoutPeers = (error: unknown): [] => {
          progress(`without Flyway and Liquibase, which need Maven and a JDK: ${String(error)}`);
          return [];
        };
        const peers =
          size === USUAL ? await makeMigrationPeers(peersFolder, folder, history).catch(withoutPeers) : [];
        const rounds: Round[] = [];
        while (rounds.length < size.rounds) {
          const round = await timeRound(server, { folder, history, peers });
          progress(told(round));
          rounds.push(round);
        }
        return [
          ...(['cold', 'cached'] as const).map((kind) => measured(kind, rounds, size)),
          ...(['applied', 'up'] as const).map((kind) => measuredApplied(kind, rounds, size)),
          ...peers.map((peer) => measuredBeside(peer, rounds, size)),
        ];
      } finally {
        await server.close();
        for (const made of [folder, peersFolder]) await rm(made, { recursive: true, force: true });
      }
    },
  };
}

/** The times of one round, in seconds. */
interface Round {
  readonly plain: number;
  readonly cold: number;
  readonly cached: number;
  /** `migrate run`, and `up` of a stopped application, with nothing to apply. */
  readonly applied: number;
  readonly up: number;
  /** The other tools' times, by name. */
  readonly peers: ReadonlyMap<string, number>;
}

function told({ plain, cold, cached, peers }: Round): string {
  const times = [['client', plain], ['cold', cold], ['cached', cached], ...peers] as const;
  return times.map(([name, seconds]) => `${name} ${seconds.toFixed(2)} s`).join(', ');
}

interface Work {
  readonly folder: string;
  /** The folder's files by name. */
  readonly history: ReadonlyMap<string, string>;
  readonly peers: readonly MigrationPeer[];
}

async function timeRound(server: TestServer, { folder, history, peers }: Work): Promise<Round> {
  const caches = await mkdtemp(join(tmpdir(), 'holdfast-bench-cache-'));
  const migrate = [process.execPath, holdfast, 'migrate', 'run', folder];
  const env = { DATABASE_URL: server.urlOf(testAccounts.migrator), XDG_CACHE_HOME: caches };
  const { user, password } = testAccounts.migrator;
  const client = ['mariadb', '--no-defaults', '--host=127.0.0.1', `--port=${server.port}`, `--user=${user}`];
  const files = history.size;
  try {
    return {
      plain: await timeOnEmpty(server, [...client, testAccounts.database], {
        env: { MYSQL_PWD: password },
        input: [...history.values()].join(''),
        files,
      }),
      cold: await timeOnEmpty(server, migrate, { env, files }),
      cached: await timeOnEmpty(server, migrate, { env, files }),
      applied: await timeCommand(migrate, { env }),
      up: await timeUp(env.DATABASE_URL, history),
      peers: await timePeers(server, peers, files),
    };
  } finally {
    await rm(caches, { recursive: true, force: true });
  }
}

/** Starts an application with one service, whose database has the whole history. */
async function timeUp(url: string, history: ReadonlyMap<string, string>): Promise<number> {
  const file = `name: app
services:
  web: { run: ${JSON.stringify(services.counter)}, instances: { min: 1 } }
database: { topology: external, url: { from: BENCH_DATABASE_URL } }
migrations: { path: migrations }
`;
  const files = Object.fromEntries([...history].map(([name, text]) => [`migrations/${name}`, text]));
  await using app = await AppFolder.create(file, { files, env: { BENCH_DATABASE_URL: url } });
  const start = performance.now();
  await app.must('up', '--detach');
  return (performance.now() - start) / 1000;
}

async function timePeers(
  server: TestServer,
  peers: readonly MigrationPeer[],
  files: number,
): Promise<ReadonlyMap<string, number>> {
  const { user, password } = testAccounts.migrator;
  const url = `jdbc:mariadb://127.0.0.1:${server.port}/${testAccounts.database}?sslMode=disable`;
  const times = new Map<string, number>();
  for (const { name, command } of peers)
    times.set(name, await timeOnEmpty(server, command(url, user), { env: { MYSQL_PWD: password }, files }));
  return times;
}

interface RunOptions {
  readonly env: Readonly<Record<string, string>>;
  readonly input?: string;
}

/** Runs a command that applies a history of `files` to an empty database, and returns its time in seconds. */
async function timeOnEmpty(
  server: TestServer,
  command: readonly string[],
  { files, ...options }: RunOptions & { readonly files: number },
): Promise<number> {
  const admin = await createConnection(connectionOptions(server.url()));
  await admin.query('CREATE OR REPLACE DATABASE app');
  await admin.end();
  const seconds = await timeCommand(command, options);
  await requireComplete(server, command[0] ?? '', files);
  return seconds;
}

/** @throws with the command's output if it fails */
async function timeCommand(
  [program = '', ...args]: readonly string[],
  { env, input = '' }: RunOptions,
): Promise<number> {
  const start = performance.now();
  const child = spawn(program, args, {
    env: { PATH: process.env['PATH'] ?? '', ...env },
    stdio: ['pipe', 'ignore', 'pipe'],
    timeout: RUN_TIMEOUT_MS,
  });
  let errors = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => (errors += text));
  child.stdin.end(input);
  const [code] = (await once(child, 'close')) as [number | null];
  const seconds = (performance.now() - start) / 1000;
  if (code !== 0) throw new Error(`${program} ended with ${code}: ${errors}`);
  return seconds;
}

/** Every six files of the history leave two tables, a view, two routines and a trigger. */
async function requireComplete(server: TestServer, program: string, files: number): Promise<void> {
  const admin = await createConnection(connectionOptions(server.url()));
  try {
    const [[made]] = await admin.query<RowDataPacket[]>(
      `SELECT (SELECT COUNT(*) FROM information_schema.TABLES
          WHERE TABLE_SCHEMA = 'app' AND TABLE_NAME REGEXP '^(member|entry|rich)_')
        + (SELECT COUNT(*) FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = 'app')
        + (SELECT COUNT(*) FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = 'app') AS objects`,
    );
    if (Number(made?.['objects']) !== files) throw new Error(`${program} has not applied all of the history`);
  } finally {
    await admin.end();
  }
}

/** Reports the time as a multiple of the client's in the same round. */
function measured(kind: 'cold' | 'cached', rounds: readonly Round[], { files }: Size): Measurement {
  const ratios = rounds.map((round) => round[kind] / round.plain);
  const seconds = median(rounds.map((round) => round[kind])).toFixed(2);
  return {
    name: `migration.${files}.${kind}`,
    value: median(ratios),
    unit: 'times',
    peer: 1,
    ...(files === USUAL.files ? { goal: GOALS[kind] } : {}),
    about: `of the mariadb client's time for the same ${files} files, median, ${spread(ratios)}; ${seconds} s`,
  };
}

function measuredApplied(kind: 'applied' | 'up', rounds: readonly Round[], { files }: Size): Measurement {
  const times = rounds.map((round) => round[kind]);
  const command = kind === 'up' ? 'up of a stopped application' : 'migrate run';
  return {
    name: `migration.${files}.${kind}`,
    value: median(times),
    unit: 's',
    about: `${command} with nothing to apply, median, ${spread(times)}`,
  };
}

/** Reports a first run in seconds, with the other tool's time as its goal. */
function measuredBeside(
  { name, title }: MigrationPeer,
  rounds: readonly Round[],
  { files }: Size,
): Measurement {
  const peer = median(rounds.map(({ peers }) => peers.get(name) ?? NaN));
  const cold = rounds.map((round) => round.cold);
  return {
    name: `migration.${files}.beside-${name}`,
    value: median(cold),
    unit: 's',
    peer,
    goal: peer,
    about: `of a first run of the same ${files} files beside ${title}, called by a Java program, medians, ${spread(cold)}`,
  };
}
