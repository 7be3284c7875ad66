/**
 * Lists the accounts that have migrated a database. Their objects all count as defined by "the migrator", whichever
 * account reads the schema.
 */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import { quotedName } from '@holdfast/mariadb/sql';
import { journalTable } from '@holdfast/mariadb/tables';
import { lacksColumn, lacksTable } from './journal-table.ts';

/** Returns the user names in the journal, without their hosts, or none if there is no journal. */
export async function readMigrators(connection: Connection, database: string): Promise<string[]> {
  try {
    const [rows] = await connection.query<RowDataPacket[]>(
      `SELECT DISTINCT applied_by AS account FROM ${quotedName(database)}.${quotedName(journalTable)}`,
    );
    return [...new Set(rows.map((row) => userOf(String(row['account']))))].toSorted();
  } catch (error) {
    if (lacksTable(error) || lacksColumn(error)) return [];
    throw error;
  }
}

/** Returns the user name of `name@host`. Pure. */
export function userOf(account: string): string {
  const end = account.lastIndexOf('@');
  return end === -1 ? account : account.slice(0, end);
}
