/** Creates or alters one of the migrator's own tables. The first run meets the first base backup, and the clones of a new cluster. */
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { retryWhilePaused } from '@holdfast/mariadb';

/**
 * How long the migrator's own statements wait for a backup's locks, in seconds. A migration's statement gives up after one, so that no query
 * of the application queues behind it. None queues behind these.
 */
export const OWN_LOCK_WAIT_SECONDS = 300;

export async function changeOwnTable(connection: Connection, sql: string): Promise<void> {
  const [[session]] = await connection.query<RowDataPacket[]>(
    'SELECT @@SESSION.lock_wait_timeout AS seconds',
  );
  // With SET STATEMENT, the timeout would be a part of the statement in the binary log.
  await connection.query(`SET SESSION lock_wait_timeout = ${OWN_LOCK_WAIT_SECONDS}`);
  try {
    await retryWhilePaused(() => connection.query(sql));
  } finally {
    // If the connection is lost, the change's own error says so.
    await connection
      .query(`SET SESSION lock_wait_timeout = ${Number(session?.['seconds'])}`)
      .catch(() => undefined);
  }
}
