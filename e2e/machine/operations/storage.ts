/** An application with one table, and faults of its database's storage. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { RowDataPacket } from 'mysql2/promise';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { eventually } from '@holdfast/router/testing/haproxy';
import { services } from '@holdfast/testing/services';
import { connectToDatabase } from '@holdfast/machine/testing/running-app';

export function appWith(topology: string): Promise<AppFolder> {
  const file = `name: app
services:
  web: { run: ${JSON.stringify(services.counter)}, instances: { min: 1 } }
router: { port: 0 }
migrations: { path: ./migrations }
database: { topology: ${topology}, memory: 32Mi }
`;
  return AppFolder.create(file, {
    files: { 'migrations/V1__entry.sql': 'CREATE TABLE entry (n INT PRIMARY KEY);\n' },
  });
}

/** @returns how many entries there are then */
export async function addEntry(app: AppFolder, entry: number): Promise<number> {
  await using connection = await connectToDatabase(app);
  await connection.query('INSERT INTO entry VALUES (?)', [entry]);
  const [rows] = await connection.query<RowDataPacket[]>('SELECT n FROM entry');
  return rows.length;
}

/**
 * Copies the first server's folder.
 * @returns the copy's path
 */
export function snapshot(app: AppFolder, name: string): string {
  const path = join(app.path, name);
  execFileSync('cp', ['-a', '--sparse=always', app.state.database, path]);
  return path;
}

export async function restore(app: AppFolder, path: string): Promise<void> {
  await rm(app.state.database, { recursive: true, force: true });
  execFileSync('cp', ['-a', '--sparse=always', '-T', path, app.state.database]);
}

/** The command fails, and says why and how to continue. */
export async function assertRefused(
  app: AppFolder,
  why: string,
  command = ['up', '--detach'],
): Promise<void> {
  const { code, stdout, stderr } = await app.run(command);
  assert.match(stdout + stderr, new RegExp(`${why}.*holdfast database switchover --to database`));
  assert.equal(code, 1);
}

export async function accept(app: AppFolder): Promise<void> {
  await app.must('database', 'switchover', '--to', 'database');
  await ready(app);
}

export async function ready(app: AppFolder): Promise<void> {
  await eventually('everything is ready', async () => (await app.status()).state === 'ready');
}
