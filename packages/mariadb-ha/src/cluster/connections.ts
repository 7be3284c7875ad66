/** Finds and kills the client connections of a member's server. */
import type { ServerRow, ServerSession } from '@holdfast/mariadb';
import { migratorUser } from '@holdfast/mariadb/accounts';

/**
 * Returns all connections of these accounts, because one that has just logged in may start replicating at any moment.
 */
export async function connectionsOf(server: ServerSession, accounts: readonly string[]): Promise<number[]> {
  const rows = await processList(server, "USER <> 'system user'");
  return rows.filter((row) => accounts.includes(String(row['user']))).map((row) => Number(row['id']));
}

/** Kills connections, and ignores those that are already closed. */
export async function killConnections(
  server: Pick<ServerSession, 'rows'>,
  connections: readonly number[],
): Promise<void> {
  for (const id of connections) await server.rows(`KILL ${id}`).catch(() => undefined);
}

/** Returns all connections except those of these accounts and of the server itself. */
export async function connectionsExcept(
  server: ServerSession,
  accounts: readonly string[],
): Promise<number[]> {
  const rows = await processList(server, "USER NOT IN ('system user', 'event_scheduler')");
  return rows.filter((row) => !accounts.includes(String(row['user']))).map((row) => Number(row['id']));
}

export async function processList(server: ServerSession, condition: string): Promise<readonly ServerRow[]> {
  return server.rows(`SELECT ID AS id, USER AS user FROM information_schema.PROCESSLIST WHERE ${condition}`);
}

/** Returns the connections of every database's migrator. */
export async function migratorConnections(session: ServerSession): Promise<number[]> {
  return (await processList(session, `USER LIKE '${migratorUser}%'`)).map(({ id }) => Number(id));
}
