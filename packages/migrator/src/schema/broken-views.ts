/** Finds views that refer to objects which no longer exist. The server changes a view's tables without any warning. */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import { refusalNumber } from '@holdfast/mariadb';
import { quotedName } from '@holdfast/mariadb/sql';
import { reasonOf } from '../connection/connect.ts';

/** Errors for an unknown column, table or routine, for a view that lacks one of them, and for a missing definer. */
const missingErrors = new Set([1054, 1146, 1305, 1356, 1449]);

/** Returns the server's error for each unreadable view, by view name. It reads no rows. */
export async function brokenViews(connection: Connection, database: string): Promise<Map<string, string>> {
  const [views] = await connection.query<RowDataPacket[]>(
    'SELECT TABLE_NAME AS name FROM information_schema.VIEWS WHERE TABLE_SCHEMA = ?',
    [database],
  );
  const broken = new Map<string, string>();
  for (const { name } of views as { name: string }[]) {
    const reason = await missing(
      connection,
      `SELECT * FROM ${quotedName(database)}.${quotedName(name)} LIMIT 0`,
    );
    if (reason !== undefined) broken.set(name, reason);
  }
  return broken;
}

/**
 * Runs a statement.
 * @returns the server's error if an object is missing, and undefined for any other outcome
 */
export async function missing(connection: Connection, sql: string): Promise<string | undefined> {
  try {
    await connection.query(sql);
    return undefined;
  } catch (error) {
    return missingErrors.has(refusalNumber(error)) ? reasonOf(error) : undefined;
  }
}
