/**
 * Tracks the objects in a database that belong to another application or to the previous migration tool. They are
 * recorded when Holdfast adopts the database, and never touched afterwards.
 */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import { quotedName } from '@holdfast/mariadb/sql';
import { othersTable, ownTables } from '@holdfast/mariadb/tables';
import { changeOwnTable } from '../connection/change-own-table.ts';
import { lacksTable } from '../journal/journal-table.ts';

/** Returns all tables, sequences, views, routines and events except Holdfast's own, as names like `table member`. */
export async function readObjectNames(connection: Connection, database: string): Promise<string[]> {
  const [rows] = await connection.query<RowDataPacket[]>(
    `SELECT CONCAT(CASE WHEN TABLE_TYPE LIKE '%VIEW' THEN 'view' WHEN TABLE_TYPE = 'SEQUENCE' THEN 'sequence' ELSE 'table' END,
       ' ', TABLE_NAME) AS object FROM information_schema.TABLES WHERE TABLE_SCHEMA = ? AND TABLE_NAME NOT IN (?)
     UNION ALL SELECT CONCAT(LOWER(ROUTINE_TYPE), ' ', ROUTINE_NAME) FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = ?
     UNION ALL SELECT CONCAT('event ', EVENT_NAME) FROM information_schema.EVENTS WHERE EVENT_SCHEMA = ?`,
    [database, ownTables, database, database],
  );
  return rows.map((row) => String(row['object'])).toSorted();
}

/** The reason of objects from start-up scripts. No migration has created them either, but they are the application's to change. */
export const INITIAL_DATA = 'database.initialData';

/**
 * Returns the objects that belong to other applications, or none if nothing was recorded.
 * @param except leaves out those with this reason
 */
export async function readForeignObjects(
  connection: Connection,
  database: string,
  except?: string,
): Promise<ReadonlySet<string>> {
  try {
    const [rows] = await connection.query<RowDataPacket[]>(`SELECT object, reason FROM ${tableIn(database)}`);
    return new Set(rows.filter(({ reason }) => reason !== except).map((row) => String(row['object'])));
  } catch (error) {
    if (lacksTable(error)) return new Set();
    throw error;
  }
}

/** The foreign objects, with who declared them and why. */
export interface ForeignObjects {
  readonly objects: readonly string[];
  readonly by: string;
  readonly reason: string;
}

/** Creates their table, which commits implicitly. */
export async function prepareForeignObjects(connection: Connection, database: string): Promise<void> {
  await changeOwnTable(
    connection,
    `CREATE TABLE IF NOT EXISTS ${tableIn(database)} (
       object VARCHAR(150) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL PRIMARY KEY COMMENT 'such as: table member',
       reason TEXT NOT NULL,
       said_by VARCHAR(400) NOT NULL,
       said_at DATETIME(3) NOT NULL COMMENT 'UTC'
     ) ENGINE = InnoDB COMMENT = 'What is not of the application that Holdfast migrates'`,
  );
}

/** Replaces the recorded objects, in the open transaction. */
export async function writeForeignObjects(
  connection: Connection,
  database: string,
  { objects, by, reason }: ForeignObjects,
): Promise<void> {
  const table = tableIn(database);
  await connection.query(`DELETE FROM ${table} WHERE object >= ''`);
  for (const object of objects)
    await connection.execute(
      `INSERT INTO ${table} VALUES (?, ?, CONCAT(?, ' (', USER(), ')'), UTC_TIMESTAMP(3))`,
      [object, reason, by],
    );
}

function tableIn(database: string): string {
  return `${quotedName(database)}.${quotedName(othersTable)}`;
}
