/** SQL on each server of an application on a machine, for the tests of settings and upgrades. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import type { MemberStatus } from '@holdfast/engine/status';
import { connectionUrl, isPausedByCopy } from '@holdfast/mariadb';
import { adminUser, migratorUser } from '@holdfast/mariadb/accounts';
import { until } from '@holdfast/testing/command';
import type { AppFolder } from './app-folder.ts';

export async function membersOf(app: AppFolder): Promise<readonly MemberStatus[]> {
  return (await app.status()).database.members ?? [];
}

/** A Galera server refuses schema changes at the end of a clone or base backup, and the migrator retries them too. */
async function whenNotPaused(connection: Connection, sql: string): Promise<RowDataPacket[]> {
  let rows: RowDataPacket[] = [];
  await until(
    () => `the server is no longer paused for ${sql}`,
    async () => {
      try {
        [rows] = await connection.query<RowDataPacket[]>(sql);
        return true;
      } catch (error) {
        if (isPausedByCopy(error)) return false;
        throw error;
      }
    },
  );
  return rows;
}

/** Runs statements on a new connection, and returns the values of the last one's first row, joined by spaces. */
async function run(
  app: AppFolder,
  address: string | undefined,
  user: string,
  statements: string[],
): Promise<string> {
  const password = await readFile(join(app.state.generated, 'database', user), 'utf8');
  const port = Number(address?.split(':').at(-1));
  const connection = await createConnection({ host: '127.0.0.1', port, user, password, database: 'shop' });
  connection.on('error', () => undefined);
  try {
    let rows: RowDataPacket[] = [];
    for (const sql of statements) rows = await whenNotPaused(connection, sql);
    return Object.values(rows[0] ?? {}).join(' ');
  } finally {
    connection.destroy();
  }
}

/** Runs statements as the migrator, at the address for writes. */
export async function write(app: AppFolder, ...statements: string[]): Promise<string> {
  return run(app, (await app.status()).database.address, migratorUser, statements);
}

/** Returns each server's response to the administrator. */
export async function readAll(app: AppFolder, ...statements: string[]): Promise<string[]> {
  return Promise.all((await membersOf(app)).map(({ address }) => run(app, address, adminUser, statements)));
}

/** Returns the administrator's URL for each server, starting with the primary's. */
export async function adminUrls(app: AppFolder): Promise<string[]> {
  const password = await readFile(join(app.state.generated, 'database', adminUser), 'utf8');
  const login = { user: adminUser, password, host: '127.0.0.1', database: 'shop' };
  return (await membersOf(app))
    .toSorted((a, b) => Number(b.role === 'primary') - Number(a.role === 'primary'))
    .map(({ address }) => connectionUrl({ ...login, port: Number(address?.split(':').at(-1)) }));
}

export async function untilAll(app: AppFolder, sql: string, expected: string): Promise<void> {
  let found: string[] = [];
  await until(
    () => `${sql} is ${expected} on every server, and not ${found.join(', ')}`,
    async () => {
      found = await readAll(app, sql).catch((error: unknown) => [String(error)]);
      return found.length > 0 && found.every((value) => value === expected);
    },
  ).catch(async (cause: unknown) => {
    throw new Error(`${String(cause)}\n${(await app.run(['status'])).stdout}`, { cause });
  });
}

/** Returns the pids of the application's MariaDB servers. */
export function serverPids(app: AppFolder): number[] {
  const isServer = (command: readonly string[]): boolean =>
    command.some((word) => word.endsWith('server.cnf'));
  return app.processes().flatMap(({ pid, command }) => (isServer(command) ? [pid] : []));
}

/** Waits until every server is ready, and one could take over from the primary. */
export async function untilRedundant(app: AppFolder): Promise<void> {
  let said = '';
  await until(
    () => `the database is redundant: ${said}`,
    async () => {
      if ((await membersOf(app)).some(({ state }) => state !== 'ready')) return false;
      const { code, stdout } = await app.run(['database', 'status']);
      said = stdout;
      return code === 0;
    },
  );
}
