/** Connections through the proxy to each member of a Galera cluster. */
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { until } from '@holdfast/testing/command';

export async function valueOf(connection: Connection, sql: string): Promise<unknown> {
  const [[row = {}]] = await connection.query<RowDataPacket[]>(sql);
  return Object.values(row)[0];
}

/** Connects to the address until it has led to `count` different members. */
export async function spreadConnections(
  url: string,
  count: number,
  resources: AsyncDisposableStack,
): Promise<Map<string, Connection>> {
  const connections = new Map<string, Connection>();
  await until(
    () => `the address leads to ${count} members, not only ${[...connections.keys()].join()}`,
    async () => {
      const connection = await createConnection(connectionOptions(url)).catch(() => undefined);
      if (connection === undefined) return false;
      resources.defer(() => connection.destroy());
      connection.on('error', () => undefined);
      const member = String(await valueOf(connection, 'SELECT @@wsrep_node_name'));
      if (connections.has(member)) connection.destroy();
      else connections.set(member, connection);
      return connections.size === count;
    },
  );
  return connections;
}
