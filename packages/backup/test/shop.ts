/** A small application with backups, and the steps that its tests share. */
import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { createConnection } from 'mysql2/promise';
import { Ledger } from '@holdfast/ledger/testing';
import { connectionOptions, errorNumber, lockName } from '@holdfast/mariadb';
import type { BackupStatus } from '../src/report.ts';
import { until } from '@holdfast/testing/command';
import { AppFolder, killNow, type AppFolderOptions, type Result } from '@holdfast/machine/testing/app-folder';
import { write } from '@holdfast/machine/testing/database-sql';
import { services } from '@holdfast/testing/services';
import { BUCKET, type S3Server } from './s3-server.ts';

const NO_SUCH_TABLE = 1146;
export const IN_FOLDER = 'to: ../backups';
export const ORDERS = {
  'migrations/V1__orders.sql': 'CREATE TABLE orders (id INT PRIMARY KEY, note LONGTEXT);\n',
};

export interface ShopOptions extends AppFolderOptions {
  /** The keys of `database` and of `backup`, and further lines. */
  readonly database?: string;
  readonly backup?: string | false;
  readonly more?: string;
}

export function inBucket({ endpoint }: Pick<S3Server, 'endpoint'>, path = 'shop'): string {
  return `to: 's3://${BUCKET}/${path}', endpoint: '${endpoint}'`;
}

export function shopFile({
  database = 'topology: single',
  backup = IN_FOLDER,
  more = '',
}: ShopOptions): string {
  return `name: shop
services:
  web: { run: ${JSON.stringify(services.counter)}, instances: { min: 1 }, env: { GREETING: { generate: 16 } } }
database: { ${database}, memory: 32Mi }
migrations: {}
${backup === false ? '' : `backup: { ${backup} }`}
${more}
`;
}

export function createShop(options: ShopOptions = {}): Promise<AppFolder> {
  return AppFolder.create(shopFile(options), { ...options, files: { ...ORDERS, ...options.files } });
}

/** Starts the application, and waits until its present can be restored. */
export async function start(app: AppFolder): Promise<void> {
  await must(app, 'up', '--detach');
  await untilBackup(app);
}

/** Like `app.must`, for commands that start several servers. Returns stdout. */
export async function must(app: AppFolder, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await app.run(args, 300_000);
  assert.equal(code, 0, `${args.join(' ')}: ${stdout}${stderr}`);
  return stdout;
}

export async function json<Value>(app: AppFolder, ...args: string[]): Promise<Value> {
  return JSON.parse(await must(app, ...args, '--json')) as Value;
}

export function assertRefused({ code, stdout, stderr }: Result, expected: number, message: RegExp): void {
  assert.match(stdout + stderr, message);
  assert.equal(code, expected, stdout + stderr);
}

export async function untilBackup(app: AppFolder, state = 'ready'): Promise<BackupStatus> {
  let backup: BackupStatus | undefined;
  await until(
    () => `the backup is ${state}: ${JSON.stringify(backup)}`,
    async () => (backup = (await app.status()).backup)?.state === state,
  );
  return backup as BackupStatus;
}

export function order(app: AppFolder, id: number, note = 'note'): Promise<string> {
  return write(app, `INSERT INTO orders VALUES (${id}, '${note}')`);
}

/** Returns the ids in a table, separated by commas. It waits for a database that is restarting. */
export async function idsIn(app: AppFolder, table = 'orders'): Promise<string> {
  let found: unknown;
  await until(
    () => `${table} can be read: ${String(found)}`,
    async () => {
      const sql = `SELECT IFNULL(GROUP_CONCAT(id ORDER BY id), '') FROM ${table}`;
      found = await write(app, sql).catch((error: unknown) => error);
      if (errorNumber(found) === NO_SUCH_TABLE) throw found;
      return typeof found === 'string';
    },
  );
  return found as string;
}

/** Returns a time after every write so far, and before every later one. */
export async function mark(app: AppFolder): Promise<string> {
  await must(app, 'backup', 'list');
  const { windows } = await json<{ windows: { until: number }[] }>(app, 'backup', 'list');
  return new Date(windows.at(-1)?.until ?? Number.NaN).toISOString();
}

export async function migratorUrl(app: AppFolder): Promise<string> {
  return (await must(app, 'database', 'url', '--login', 'migrator')).trim();
}

/** Keeps the backup process from taking the base backup that it owes, as a long run of migrations does. */
export async function holdBaseBackups(app: AppFolder): Promise<Disposable> {
  const connection = await createConnection(connectionOptions(await migratorUrl(app)));
  connection.on('error', () => undefined);
  await connection.query('DO GET_LOCK(?, 60)', [lockName('shop')]);
  return { [Symbol.dispose]: () => connection.destroy() };
}

/** Runs the first script of the manual and then `afterwards`, which must shut the server down. Returns their output. */
export async function restoreByHand(
  app: AppFolder,
  variables: Readonly<Record<string, string>>,
  afterwards: string,
): Promise<string> {
  const commands = /```sh\n([^]*?)```/.exec(readFileSync('docs/internals/backup-format.md', 'utf8'))?.[1];
  const cwd = join(app.path, 'by-hand');
  await mkdir(cwd);
  const script = `trap 'kill $(jobs -p) 2> /dev/null || true' EXIT\n${commands}${afterwards}; wait`;
  const { stdout } = await promisify(execFile)('bash', ['-c', script], {
    cwd,
    env: { PATH: process.env['PATH'], ...variables },
  });
  return stdout.trim();
}

export async function greetingOf(app: AppFolder): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${await app.routerPort()}/`);
  return ((await response.json()) as { greeting: string }).greeting;
}

export async function ledgerOf(app: AppFolder): Promise<Ledger> {
  return new Ledger({ url: (await must(app, 'run', 'web', '--', 'printenv', 'LEDGER_URL')).trim() });
}

/** Kills every process and deletes the state folder, as if the machine were lost. */
export async function loseMachine(app: AppFolder): Promise<void> {
  await until('nothing runs', () => app.processes().map(({ pid }) => killNow(pid)).length === 0);
  rmSync(app.state.root, { recursive: true });
}

export function ageKey(): { identity: string; recipient: string } {
  const identity = execFileSync('age-keygen', { encoding: 'utf8', stdio: 'pipe' });
  return { identity, recipient: /age1\w+/.exec(identity)?.[0] ?? '' };
}

export function filesBelow(folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .map((name) => join(folder, name))
    .filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile() === true)
    .toSorted();
}

export interface Listing {
  readonly windows: { from: number; until: number; gap?: string }[];
  readonly bases: { id: string }[];
}

export const listing = (app: AppFolder): Promise<Listing> => json(app, 'backup', 'list');
export const recover = (app: AppFolder, to: string, as: string): ReturnType<AppFolder['run']> =>
  app.run(['restore', '--to', to, '--table', 'orders', '--as', as]);
