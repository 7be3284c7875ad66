/** The database of an application on this machine, as a client reaches it. */
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import type { AppFolder } from '@holdfast/machine/testing/app-folder';

/** The address stays the same whichever server is the primary. */
export async function urlOf(app: AppFolder, login = 'migrator', ...options: string[]): Promise<string> {
  return (await app.must('database', 'url', '--login', login, ...options)).stdout.trim();
}

/** Uses a new connection each time, as a client would after losing one. */
export async function query(url: string, sql: string): Promise<Record<string, unknown>[]> {
  const connection = await createConnection(connectionOptions(url));
  connection.on('error', () => undefined);
  try {
    const [rows] = await connection.query<RowDataPacket[]>(sql);
    return Array.isArray(rows) ? rows.map((row) => ({ ...row })) : [];
  } finally {
    connection.destroy();
  }
}

export function succeeds(work: Promise<unknown>): Promise<boolean> {
  return work.then(
    () => true,
    () => false,
  );
}

/** Whether a failover would lose nothing right now. */
export async function isSafe(app: AppFolder): Promise<boolean> {
  return (await app.run(['database', 'status'])).code === 0;
}

export async function primaryOf(app: AppFolder): Promise<string | undefined> {
  return (await app.status()).database.members?.find(({ role }) => role === 'primary')?.id;
}
