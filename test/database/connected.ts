/** A connection to one member's server, which may end at any moment. */
import { createConnection, type Connection } from 'mysql2/promise';
import { connectionOptions } from '../../src/database/connection-url.ts';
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

/** Whether a client or a thread of the server is in this state, as its process list says it. */
export async function isAnybody(admin: Connection, state: string): Promise<boolean> {
  return JSON.stringify((await admin.query('SHOW PROCESSLIST'))[0]).includes(state);
}
