/** Queries the database of an application that runs on this machine. */
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { generatedSecret } from '@holdfast/machine/testing';
import type { AppFolder } from '@holdfast/machine/testing/app-folder';
import { connectionOptions, connectionUrl } from '@holdfast/mariadb';
import { migratorUser } from '@holdfast/mariadb/accounts';

/** What the query finds, as the migrator may see it. */
export async function query(app: AppFolder, sql: string): Promise<RowDataPacket[]> {
  const { name, database } = await app.status();
  const [host = '', port] = (database.address ?? '').split(':');
  const password = await generatedSecret(app.state, `database/${migratorUser}`, 24);
  const url = connectionUrl({ user: migratorUser, password, host, port: Number(port), database: name });
  const connection = await createConnection(connectionOptions(url));
  try {
    const [rows] = await connection.query<RowDataPacket[]>(sql);
    return rows;
  } finally {
    await connection.end();
  }
}
