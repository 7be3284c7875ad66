/**
 * Detects whether a server belongs to a Holdfast-managed multi-server database, from the options that it was started
 * with.
 */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import type { SeveralServers } from '@holdfast/mariadb/options';

/** Returns undefined for a single server and for an external cluster. Any account may call it. */
export async function readOwnTopology(connection: Connection): Promise<SeveralServers | undefined> {
  const [rows] = await connection.query<RowDataPacket[]>(
    "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('init_file', 'report_host', 'wsrep_on')",
  );
  const values = new Map(rows.map((row) => [String(row['Variable_name']), String(row['Value'] ?? '')]));
  if (values.get('init_file')?.endsWith('/accounts.sql') !== true) return undefined;
  if (values.get('wsrep_on') === 'ON') return 'galera';
  return values.get('report_host') ? 'replication' : undefined;
}
