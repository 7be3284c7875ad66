/** Finds non-transactional tables, whose changes survive a rollback or a crash in the middle of a statement. */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import type { TableElsewhere } from '../sql/changes-elsewhere.ts';

/** Returns the names of the non-transactional tables in `database`. */
export async function notTransactionalTables(connection: Connection, database: string): Promise<string[]> {
  const [rows] = await connection.query<RowDataPacket[]>(
    `SELECT t.TABLE_NAME AS name FROM information_schema.TABLES t
       LEFT JOIN information_schema.ENGINES e ON e.ENGINE = t.ENGINE
     WHERE t.TABLE_SCHEMA = ? AND t.TABLE_TYPE NOT LIKE '%VIEW' AND t.TABLE_TYPE <> 'SEQUENCE'
       AND IFNULL(e.TRANSACTIONS, 'NO') <> 'YES' ORDER BY t.TABLE_NAME`,
    [database],
  );
  return rows.map((row) => String(row['name']));
}

/**
 * Returns the qualified names of those `tables` that are not known to be transactional. That includes routines, views,
 * tables with triggers, and tables that the account may not see.
 */
export async function notTransactionalElsewhere(
  connection: Connection,
  tables: readonly TableElsewhere[],
): Promise<string[]> {
  const kept = new Set<string>();
  for (const { database, table } of tables) {
    const [known] = await connection.query<RowDataPacket[]>(
      `SELECT 1 FROM information_schema.TABLES t JOIN information_schema.ENGINES e ON e.ENGINE = t.ENGINE
       WHERE t.TABLE_SCHEMA = ? AND t.TABLE_NAME = ? AND e.TRANSACTIONS = 'YES' AND NOT EXISTS (
         SELECT 1 FROM information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA = ? AND EVENT_OBJECT_TABLE = ?)`,
      [database, table, database, table],
    );
    if (known.length === 0) kept.add(`${database}.${table}`);
  }
  return [...kept];
}
