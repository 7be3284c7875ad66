/** Closes a database connection without hanging. */
import type { Connection } from 'mysql2/promise';
import { sleep } from '@holdfast/base';

/** How long to wait for the server to close the connection, in ms. */
const CLOSE_TIMEOUT = 1_000;

/**
 * Closes gracefully if possible. The wait is short, because a proxy may keep a connection open after its server is
 * gone.
 */
export async function closeConnection(connection: Connection | undefined): Promise<void> {
  if (connection === undefined) return;
  await Promise.race([
    connection.end().catch(() => undefined),
    sleep(CLOSE_TIMEOUT, undefined, { ref: false }),
  ]);
  connection.destroy();
}
