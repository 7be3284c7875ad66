/** Opens a connection to one member's server, which may exit at any moment. */
import { createConnection, type Connection } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import type { ReplicatedDatabase } from './replicated.ts';

export async function connected(
  database: ReplicatedDatabase,
  id: string,
  user = 'holdfast-migrator',
): Promise<Connection> {
  const connection = await createConnection(connectionOptions(database.url(id, user)));
  connection.on('error', () => undefined);
  return connection;
}

/** Returns whether the process list shows a client or a server thread in this state. */
export async function isAnybody(admin: Connection, state: string): Promise<boolean> {
  return JSON.stringify((await admin.query('SHOW PROCESSLIST'))[0]).includes(state);
}
