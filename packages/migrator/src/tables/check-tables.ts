/** Finds the tables of a live database that are unsafe on several servers. */
import type { RowDataPacket } from 'mysql2/promise';
import { UserError } from '@holdfast/base';
import type { SeveralServers } from '@holdfast/mariadb/options';
import { tableProblems, tablesIn, tablesQuery, type TableProblem } from '@holdfast/mariadb/tables';
import { withTarget } from '../connection/with-target.ts';
import { readOwnTopology } from './own-topology.ts';

/**
 * @param named the topology to check for; the default is the server's own
 * @param isQualified whether each table is named with its database
 */
export function checkTables(
  target: { readonly url: string; readonly signal: AbortSignal },
  named: SeveralServers | undefined,
  isQualified = false,
): Promise<{ topology: SeveralServers; problems: TableProblem[] }> {
  return withTarget(target, async ({ connection, database }) => {
    const topology = named ?? (await readOwnTopology(connection));
    if (topology === undefined)
      throw new UserError('name the topology to check the tables for: --topology replication or galera');
    const [rows] = await connection.query<RowDataPacket[]>(tablesQuery(database));
    const tables = tablesIn(rows).map((table) => (isQualified ? { ...table, database } : table));
    return { topology, problems: tables.flatMap((table) => tableProblems(table, topology)) };
  });
}
