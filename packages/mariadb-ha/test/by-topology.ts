/** Helpers for tests that change a database's topology. */
import { createConnection, type Connection } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import type { SeveralServers } from '@holdfast/mariadb/options';
import { connected } from './connected.ts';
import type { ReplicatedDatabase } from './replicated.ts';
import { until } from '@holdfast/testing/command';

/** Starts all servers, with the table that clients write to. */
export async function begin(database: ReplicatedDatabase): Promise<void> {
  for (const { id } of database.members) database.start(id);
  await database.healthy();
  await asMigrator(database, (migrator) =>
    migrator.query('CREATE TABLE IF NOT EXISTS written (id BIGINT PRIMARY KEY)').then(() => undefined),
  );
}

/**
 * Retries the work, as an application must. Galera rejects it at the end of a clone, and when a busy machine has kept
 * the servers from responding to each other for a second.
 */
export async function asMigrator(
  database: ReplicatedDatabase,
  work: (migrator: Connection) => Promise<void>,
): Promise<void> {
  let refusal: unknown;
  await until(
    () => `the tables are made: ${String(refusal)}\n${database.logs()}`,
    () =>
      atPrimary(database, work).then(
        () => true,
        (error: unknown) => {
          if (database.topology !== 'galera') throw error;
          refusal = error;
          return false;
        },
      ),
  );
}

async function atPrimary(
  database: ReplicatedDatabase,
  work: (migrator: Connection) => Promise<void>,
): Promise<void> {
  const { primary } = await database.lease();
  const migrator = await createConnection(
    connectionOptions(database.url(primary ?? '', 'holdfast-migrator')),
  );
  try {
    await work(migrator);
  } finally {
    migrator.destroy();
  }
}

export async function endAgent(
  database: ReplicatedDatabase,
  id: string,
  signal: NodeJS.Signals,
): Promise<void> {
  const agent = database.agents.get(id);
  agent?.kill(signal);
  await agent?.ended;
}

/** Resolves when all servers run this topology and the primary has a standby. */
export async function changed(database: ReplicatedDatabase, topology: SeveralServers): Promise<void> {
  await until(
    () => `the servers copy each other by ${topology}: ${database.logs()}`,
    async () => {
      const states = await Promise.all(database.members.map(({ id }) => database.stateOf(id)));
      return (
        states.every((state) => state?.topology === topology) &&
        (await database.lease()).topology === topology
      );
    },
  );
  await database.healthy();
}

/**
 * Stops all acknowledgements but keeps the standby's server running, so that it can take over later.
 * @returns a function that brings the replicas back
 */
export async function deafenReplicas(database: ReplicatedDatabase): Promise<() => void> {
  const { primary, standby } = await database.healthy();
  const thirds = database.members.map(({ id }) => id).filter((id) => id !== primary && id !== standby?.id);
  await Promise.all(thirds.map((id) => endAgent(database, id, 'SIGKILL')));
  const agent = database.agents.get(standby?.id ?? '');
  const server = await connected(database, standby?.id ?? '', 'holdfast');
  agent?.kill('SIGSTOP');
  await server.query('STOP SLAVE IO_THREAD').finally(() => server.destroy());
  return () => {
    agent?.kill('SIGCONT');
    for (const id of thirds) database.start(id);
  };
}
