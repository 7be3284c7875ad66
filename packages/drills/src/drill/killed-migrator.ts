/**
 * The `kill-migrator` drill runs its own migrations in a schema of its own, and kills the migrator repeatedly. Each
 * step adds a column and then a row that needs it, so a statement that is skipped or applied twice is detected. An old
 * version that knows none of these columns uses the table throughout.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { sleep } from '@holdfast/base';
import { counted } from '@holdfast/base/text';
import {
  closeConnection,
  connectionOptions,
  connectionUrl,
  errorNumber,
  parseConnectionUrl,
} from '@holdfast/mariadb';
import { DRILL_SCHEMA } from '@holdfast/mariadb/accounts';
import { Interrupted } from '../load/interrupted.ts';
import { DEADLOCK, NO_SUCH_TABLE, OldVersion } from './old-version.ts';
import { temporaryFolder, type TemporaryFolder } from './temporary-folder.ts';
import { requireFreeSchema } from './writes.ts';

const STEPS = Array.from({ length: 30 }, (_, index) => index + 1);
/** The migrator is killed after these numbers of steps, at a random point of the next one. */
const KILLED_AFTER = [1, 5, 10, 15, 20];
/** The duration of a step, the polling interval and the timeout of a run, in ms. */
const STEP_TIME = 20;
const POLL_INTERVAL = 10;
const RUN_TIMEOUT = 120_000;
/** A read is retried when it collides with a schema change. This is more than the number of changes. */
const MOST_TRIES = 2 * STEPS.length;

export interface MigratorSetup {
  /** The URL of an account that may create the schema. */
  readonly url: string;
  /** The Node program that implements `migrate run --folder`. */
  readonly program: string;
  /** Where the migrator looks for mariadbd for its shadow database, in the format of PATH. */
  readonly searchPath: string;
  readonly signal: AbortSignal;
}

export interface KilledMigrator {
  /** How often it was killed while it was running. */
  readonly kills: number;
  readonly statements: number;
  /** A sentence for each statement that was not applied exactly once, and for an error of the old version. */
  readonly wrong: readonly string[];
}

/** @throws Interrupted */
export async function killMigrator(scene: MigratorSetup): Promise<KilledMigrator> {
  requireFreeSchema(scene.url);
  const sql = await createConnection(connectionOptions(scene.url));
  // A lost connection is reported by the next query.
  sql.on('error', () => undefined);
  const folder = await temporaryFolder('holdfast-drill-');
  const old = new OldVersion(scene.url);
  try {
    await sql.query(`CREATE OR REPLACE DATABASE ${DRILL_SCHEMA}`);
    const statements = await writeMigrations(join(folder.path, 'migrations'));
    const ends: RunEnd[] = [];
    old.start();
    for (const steps of [...KILLED_AFTER, Infinity])
      ends.push(await runUntil(async () => (await appliedSteps(sql)).length >= steps, folder, scene));
    const problems = new Set(ends.flatMap(({ problem }) => problem ?? []));
    const wrong = [...problems, ...miscounted(await appliedSteps(sql)), ...(await old.end())];
    return { kills: ends.filter(({ isKilled }) => isKilled).length, statements, wrong };
  } finally {
    await old.end();
    await folder.remove();
    // If this fails, the next drill removes the schema.
    await sql.query(`DROP DATABASE IF EXISTS ${DRILL_SCHEMA}`).catch(() => undefined);
    await closeConnection(sql);
  }
}

/**
 * Writes the drill's migration file.
 * @returns the number of statements
 */
async function writeMigrations(folder: string): Promise<number> {
  const statements = [
    'CREATE TABLE applied (id INT AUTO_INCREMENT PRIMARY KEY, step INT NOT NULL) ENGINE = InnoDB;',
    ...STEPS.flatMap((step) => [
      `ALTER TABLE applied ADD of_${step} INT;`,
      `INSERT INTO applied (step, of_${step}) VALUES (${step}, SLEEP(${STEP_TIME / 1000}));`,
    ]),
  ];
  await mkdir(folder);
  await writeFile(join(folder, 'V1__drill.sql'), statements.join('\n'));
  return statements.length;
}

interface RunEnd {
  readonly isKilled: boolean;
  readonly problem?: string;
}

async function runUntil(
  isTime: () => Promise<boolean>,
  { path: folder, hold }: TemporaryFolder,
  scene: MigratorSetup,
): Promise<RunEnd> {
  const { url, program, searchPath, signal } = scene;
  const DATABASE_URL = connectionUrl({ ...parseConnectionUrl(url), database: DRILL_SCHEMA });
  const migrator = spawn(
    process.execPath,
    [program, 'migrate', 'run', '--folder', join(folder, 'migrations')],
    {
      env: { DATABASE_URL, PATH: searchPath, TMPDIR: folder, XDG_CACHE_HOME: folder },
      stdio: ['ignore', 'ignore', 'pipe', hold],
    },
  );
  const ended = Promise.all([migrator.stderr === null ? '' : text(migrator.stderr), once(migrator, 'close')]);
  const limit = AbortSignal.any([signal, AbortSignal.timeout(RUN_TIMEOUT)]);
  const runs = (): boolean => migrator.exitCode === null && migrator.signalCode === null;
  try {
    while (runs() && !limit.aborted && !(await isTime())) await sleep(POLL_INTERVAL);
    await sleep(Math.random() * STEP_TIME);
  } finally {
    migrator.kill('SIGKILL');
  }
  const [said] = await ended;
  if (signal.aborted) throw new Interrupted();
  const isKilled = migrator.signalCode === 'SIGKILL';
  if (isKilled || migrator.exitCode === 0) return { isKilled };
  return {
    isKilled,
    problem: `the migrator did not resume by itself: ${said.trim().split('\n').slice(-2).join(' ')}`,
  };
}

async function appliedSteps(sql: Connection, tries = MOST_TRIES): Promise<number[]> {
  try {
    const [rows] = await sql.query<RowDataPacket[]>({
      sql: `SELECT step FROM ${DRILL_SCHEMA}.applied WHERE step > 0`,
      timeout: RUN_TIMEOUT,
    });
    return rows.map((row) => Number(row['step']));
  } catch (error) {
    if (errorNumber(error) === NO_SUCH_TABLE) return [];
    if (errorNumber(error) !== DEADLOCK || tries === 1) throw error;
    await sleep(POLL_INTERVAL);
    return appliedSteps(sql, tries - 1);
  }
}

function miscounted(applied: readonly number[]): string[] {
  const times = STEPS.map((step) => applied.filter((one) => one === step).length);
  const found = {
    'left out': times.filter((n) => n === 0),
    'applied more than once': times.filter((n) => n > 1),
  };
  return Object.entries(found).flatMap(([what, { length }]) =>
    length === 0 ? [] : [`${what}: ${counted(length, 'step')} of the migration`],
  );
}
