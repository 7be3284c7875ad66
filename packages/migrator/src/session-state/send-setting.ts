/** Sends a session setting. The server refuses some settings, such as binlog_format, inside a transaction. */

import type { Connection } from 'mysql2/promise';
import { isFatal } from '@holdfast/mariadb';

/**
 * Sends it in the open transaction. If that fails, it rolls back the still empty transaction and retries.
 * @returns the server's response
 */
export async function sendSetting(connection: Connection, sql: string): Promise<unknown> {
  try {
    return (await connection.query(sql))[0];
  } catch (error) {
    if (isFatal(error)) throw error;
    await connection.query('ROLLBACK');
    return (await connection.query(sql))[0];
  }
}
