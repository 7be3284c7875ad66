/**
 * Keeps a shadow's tables in one shared tablespace, because creating and syncing a file per table takes most of the
 * time of a long history. Only a few table options need a separate file.
 */

import type { Connection } from 'mysql2/promise';
import { refusalNumber } from '@holdfast/mariadb';

const needsOwnFile =
  /\b(?:ROW_FORMAT\s*=?\s*COMPRESSED|KEY_BLOCK_SIZE|PAGE_COMPRESS\w*|ENCRYPT\w*|TABLESPACE|(?:DATA|INDEX)\s+DIRECTORY|\w*FILE_PER_TABLE)\b/i;

/**
 * Returns whether all tables that `statements` create can share one file. Any mention of such an option prevents it.
 * Pure.
 */
export function canShareFile(statements: readonly string[]): boolean {
  return !statements.some((sql) => needsOwnFile.test(sql));
}

/** Call it before `statements` run. Existing tables stay where they are. */
export async function shareFile(connection: Connection, statements: readonly string[]): Promise<void> {
  if (!canShareFile(statements)) return;
  try {
    await connection.query('SET GLOBAL innodb_file_per_table = OFF');
  } catch (error) {
    // A later series may remove this variable, which only makes the dry run slower.
    refusalNumber(error);
  }
}
