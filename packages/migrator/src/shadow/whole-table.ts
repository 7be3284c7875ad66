/** On a shadow, a backfill runs as one chunk with all rows. */

import type { Connection } from 'mysql2/promise';
import { isAccepted } from '@holdfast/mariadb';
import { quotedName } from '@holdfast/mariadb/sql';
import type { Backfill } from '../files/migration-set.ts';

/** Sets the chunk variables to the table's first and last key. */
export async function chooseWholeTable(connection: Connection, { table, key }: Backfill): Promise<void> {
  const sql = `SELECT MIN(${quotedName(key)}), MAX(${quotedName(key)}) INTO @chunk_first, @chunk_last FROM ${quotedName(table)}`;
  // If the table is missing, the statements will fail too and report it.
  await isAccepted(connection.query(sql));
}
