/** Shared helpers for migration tests: sets from plain text, a run with its events, and database queries. */

import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { after } from 'node:test';
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { requireProgram } from '@holdfast/base/processes';
import { programVersion } from '@holdfast/mariadb/installation';
import type { MigrationSet } from '../src/files/migration-set.ts';
import type { MigrationProgress } from '../src/progress.ts';
import type { ReleasePhase } from '../src/release-phase.ts';
import { runMigrations, type MigrationReport } from '../src/run/run.ts';
import type { ShadowSettings } from '../src/shadow/perform-dry-run.ts';
import { parseMigrations } from '../src/files/source.ts';
import { prepareForeignObjects, readObjectNames, writeForeignObjects } from '../src/adopt/foreign-objects.ts';
import { connectionOptions } from '@holdfast/mariadb';
import { startMariadb, testAccounts, type TestServer } from '@holdfast/mariadb-ha/testing/mariadb';

/** Starts a server that all tests of the calling file share. */
export async function sharedServer(...args: Parameters<typeof startMariadb>): Promise<TestServer> {
  const server = await startMariadb(...args);
  after(() => server.close());
  return server;
}

/** A set from the content of its files. */
export function setOf(files: Readonly<Record<string, string>>): MigrationSet {
  const sources = Object.entries(files).map(([file, sql]) => ({ file, content: Buffer.from(sql) }));
  return parseMigrations('migrations', sources);
}

/** An application's database for one test: URLs of its accounts, and a connection of the administrator. */
export interface TestDatabase {
  readonly url: string;
  readonly serviceUrl: string;
  readonly admin: Connection;
  readonly rows: (sql: string) => Promise<unknown[][]>;
  readonly run: (set: MigrationSet, options?: RunSettings) => Promise<MigrationReport>;
}

export interface RunSettings {
  /** The migrator's URL, if it differs from the server's default. */
  readonly url?: string;
  readonly signal?: AbortSignal;
  readonly progress?: (event: MigrationProgress) => void;
  readonly lockWaitMs?: number;
  readonly blockedMs?: number;
  readonly largeBytes?: number;
  readonly shadow?: ShadowSettings;
  readonly leaseLifeMs?: number;
  readonly phase?: ReleasePhase;
  readonly isUnused?: boolean;
  readonly replicas?: readonly string[];
}

/** Returns whether the tests run on MariaDB 11, which copies a table without blocking writes. */
export async function isMariadb11(): Promise<boolean> {
  return (await programVersion(requireProgram('mariadbd', process.env['PATH'] ?? ''))).startsWith('11.');
}

/** Declares a test's hand-made objects as foreign, as `migrate baseline none` does. */
export async function leaveAlone(connection: Connection): Promise<void> {
  const objects = await readObjectNames(connection, 'app');
  await prepareForeignObjects(connection, 'app');
  await writeForeignObjects(connection, 'app', { objects, by: 'a test', reason: 'made by hand' });
}

/** Runs before the first migration, on its own connection, since the test's may have an open transaction. */
async function leaveAloneAtFirst(server: TestServer): Promise<void> {
  const connection = await createConnection(connectionOptions(server.url()));
  try {
    const [journal] = await connection.query<RowDataPacket[]>(
      "SHOW TABLES FROM app LIKE 'holdfast_migration'",
    );
    const isFirst = journal.length === 0 && (await readObjectNames(connection, 'app')).length > 0;
    if (isFirst) await leaveAlone(connection);
  } finally {
    connection.destroy();
  }
}

/** Empties the application's database on `server`, runs `work`, and closes the connection. */
export async function withDatabase(
  server: TestServer,
  work: (database: TestDatabase) => Promise<void>,
): Promise<void> {
  await withFilledDatabase(server, async (database) => {
    await dropDatabase(server, database.admin);
    await database.admin.query('CREATE DATABASE app');
    await database.admin.query('USE app');
    await work(database);
  });
}

/**
 * A server that was killed during a schema change may leave an orphaned file, which keeps the database's folder from
 * being dropped.
 */
async function dropDatabase(server: TestServer, admin: Connection): Promise<void> {
  try {
    await admin.query('DROP DATABASE app');
  } catch (error) {
    if ((error as { code?: unknown }).code !== 'ER_DB_DROP_RMDIR') throw error;
    const folder = join(server.configuration.paths.data, 'app');
    const left = (await readdir(folder)).filter((file) => file !== 'db.opt');
    process.stderr.write(`the server has left ${left.join(', ')}\n`);
    for (const file of left) await rm(join(folder, file));
    await admin.query('DROP DATABASE app');
  }
}

/** Like `withDatabase`, but keeps the database's contents. */
export async function withFilledDatabase(
  server: TestServer,
  work: (database: TestDatabase) => Promise<void>,
): Promise<void> {
  const admin = await createConnection(connectionOptions(server.url()));
  admin.on('error', () => undefined);
  const url = server.urlOf(testAccounts.migrator);
  const [service = testAccounts.migrator] = testAccounts.services;
  try {
    await work({
      url,
      serviceUrl: server.urlOf(service),
      admin,
      rows: async (sql) => {
        const [rows] = await admin.query<RowDataPacket[][]>({ sql, rowsAsArray: true });
        return rows;
      },
      run: async (set, options = {}) => {
        await leaveAloneAtFirst(server);
        return runMigrations({
          url,
          set,
          signal: new AbortController().signal,
          progress: () => undefined,
          ...options,
        });
      },
    });
  } finally {
    admin.destroy();
  }
}
