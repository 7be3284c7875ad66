/** Events that record each run, and the check that they run on the primary only. */
import assert from 'node:assert/strict';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { asMigrator } from './by-topology.ts';
import { until } from '@holdfast/testing/command';
import { connected } from './connected.ts';
import type { ReplicatedDatabase } from './replicated.ts';

const RECORD = (name: string): string => `DO INSERT INTO runs (event, port) VALUES ('${name}', @@port)`;

/** Creates a recurring event, one that is disabled at once, and a one-time event that is kept. */
export async function createEvents(database: ReplicatedDatabase): Promise<void> {
  await asMigrator(database, async (migrator) => {
    await migrator.query(
      'CREATE TABLE IF NOT EXISTS runs (id INT AUTO_INCREMENT PRIMARY KEY, event VARCHAR(20), port INT)',
    );
    await migrator.query(
      `CREATE OR REPLACE EVENT \`tick tück\` ON SCHEDULE EVERY 1 SECOND ${RECORD('tück')}`,
    );
    await migrator.query(`CREATE OR REPLACE EVENT off ON SCHEDULE EVERY 1 SECOND DISABLE ${RECORD('off')}`);
    await migrator.query(
      `CREATE EVENT IF NOT EXISTS once ON SCHEDULE AT NOW() + INTERVAL 2 SECOND ON COMPLETION PRESERVE ${RECORD('once')}`,
    );
  });
  await until(
    () => `every member knows the events' status, and the one-time event has run: ${database.logs()}`,
    async () => {
      const unknown = database.members.map(({ id }) =>
        rowsAt(
          database,
          id,
          "SELECT COUNT(*) AS n FROM information_schema.EVENTS WHERE STATUS <> 'SLAVESIDE_DISABLED'",
        ),
      );
      const { primary } = await database.lease();
      const once = await rowsAt(database, primary ?? '', "SELECT 1 FROM runs WHERE event = 'once'");
      return once.length > 0 && (await Promise.all(unknown)).every(([row]) => row?.['n'] === 3);
    },
  );
}

/** Waits for two more runs on the current primary, and asserts that nothing else has run. */
export async function assertEventsRunOnPrimary(database: ReplicatedDatabase): Promise<void> {
  let runs: readonly RowDataPacket[] = [];
  let before: number | undefined;
  await until(
    () => `the event runs on the primary: ${JSON.stringify(runs.slice(-5))}\n${database.logs()}`,
    async () => {
      const { primary } = await database.lease();
      runs = await rowsAt(database, primary ?? '', 'SELECT event, port FROM runs ORDER BY id');
      if (runs.length > 0) before ??= runs.length;
      const { port } = database.members.find(({ id }) => id === primary) ?? {};
      return runs.length >= (before ?? Infinity) + 2 && runs.slice(-2).every((run) => run['port'] === port);
    },
  );
  assert.deepEqual(
    runs.map(({ event }) => event as unknown).filter((event) => event !== 'tück'),
    ['once'],
  );
  const { primary } = await database.lease();
  for (const { id } of database.members.filter((member) => member.id !== primary)) {
    const [row] = await rowsAt(database, id, 'SELECT @@event_scheduler AS state');
    assert.notEqual(row?.['state'], 'ON', `${id} runs events too`);
  }
}

/** Returns no rows while the server is down. */
export async function rowsAt(
  database: ReplicatedDatabase,
  id: string,
  sql: string,
): Promise<RowDataPacket[]> {
  let connection: Connection | undefined;
  try {
    connection = await connected(database, id);
    return (await connection.query<RowDataPacket[]>(sql))[0];
  } catch {
    return [];
  } finally {
    connection?.destroy();
  }
}
