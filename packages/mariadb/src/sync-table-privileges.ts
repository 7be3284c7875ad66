/** Updates the services' table privileges right after a schema change. */
import { createConnection } from 'mysql2/promise';
import { isMigratorUser } from './accounts.ts';
import { connectionOptions, parseConnectionUrl } from './connection-url.ts';
import { timedQuery } from './timed-query.ts';

export const PRIVILEGES_PROCEDURE = 'mysql.holdfast_table_rights';

/** Grants the privileges for the tables that exist now. */
export const SYNC_TABLE_PRIVILEGES = `CALL ${PRIVILEGES_PROCEDURE}()`;

/** The timeout for connecting and for the call, in ms. */
const TIMEOUT = 5_000;

/**
 * Grants services their privileges on the tables that exist now, if Holdfast runs the server. It never rejects, because
 * the server's supervisor does the same a moment later.
 * @param url the migrator's URL
 */
export async function syncTablePrivileges(url: string): Promise<void> {
  if (!isMigratorUser(parseConnectionUrl(url).user)) return;
  try {
    const connection = await createConnection({ ...connectionOptions(url), connectTimeout: TIMEOUT });
    connection.on('error', () => undefined);
    try {
      await timedQuery(connection, { sql: SYNC_TABLE_PRIVILEGES, timeout: TIMEOUT });
      await connection.end();
    } finally {
      connection.destroy();
    }
  } catch {
    // The server is unreachable, or Holdfast does not manage it.
  }
}
