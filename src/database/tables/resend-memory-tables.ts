/**
 * Sends the rows of MEMORY tables to the replicas again, after one has restarted and lost them. A transaction whose rows a
 * replica skips is missing in its binary log, and a member that later asks it for that GTID would have to be cloned.
 */
import { hexText, quotedName } from '../accounts.ts';
import type { ServerSession } from '../server/server-session.ts';

/** How long the application may queue behind the request for a table's lock. */
const LOCK_WAIT_SECONDS = 1;

/**
 * Rewrites one table's rows. Call it on the primary, in a session that is closed afterwards. It rejects if the table is
 * busy, and can then be retried.
 */
export async function resendMemoryTable(
  session: ServerSession,
  database: string,
  name: string,
): Promise<void> {
  const [schema, text] = [hexText(database), hexText(name)];
  const isTable = `TABLE_SCHEMA = ${schema} AND TABLE_NAME = ${text}`;
  const table = `${quotedName(database)}.${quotedName(name)}`;
  const copy = `${quotedName(database)}.holdfast_rows`;
  await session.run(
    "SET SESSION sql_mode = 'NO_AUTO_VALUE_ON_ZERO'",
    `LOCK TABLES ${table} WRITE WAIT ${LOCK_WAIT_SECONDS}`,
  );
  // The administrator may write to a read-only server, but the lock keeps this one from becoming read-only from here on.
  if (!['0', 'OFF'].includes(await session.text('@@read_only')))
    throw new Error('it is no longer the primary');
  // Triggers would fire again, and a table above the default size limit would not take its rows back after TRUNCATE.
  const isPossible = await session.text(
    `EXISTS (SELECT 1 FROM information_schema.TABLES WHERE ${isTable} AND ENGINE = 'MEMORY'
       AND DATA_LENGTH + INDEX_LENGTH < @@max_heap_table_size)
     AND NOT EXISTS (SELECT 1 FROM information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA = ${schema}
       AND EVENT_OBJECT_TABLE = ${text} AND EVENT_MANIPULATION = 'INSERT')`,
  );
  if (isPossible === '1') {
    const found = await session.rows(
      `SELECT COLUMN_NAME AS name FROM information_schema.COLUMNS WHERE ${isTable}`,
    );
    const columns = found.map((row) => quotedName(String(row['name']))).join(', ');
    await session.run(
      `CREATE OR REPLACE TEMPORARY TABLE ${copy} ENGINE = Aria SELECT ${columns} FROM ${table}`,
      // Unlike a DELETE, this is logged also by a replica that has no row.
      `TRUNCATE TABLE ${table}`,
      `INSERT INTO ${table} (${columns}) SELECT ${columns} FROM ${copy}`,
    );
  }
  await session.run('UNLOCK TABLES');
}
