/** The stored procedures that every Holdfast-managed server has. */
import type { AccountHosts } from '../accounts.ts';
import { erasureSql } from '../erasure.ts';
import { tableRightsSql } from '../table-rights.ts';

/** Returns single-line statements, which the administrator must run. */
export function routinesSql(database: string, hosts: AccountHosts): string[] {
  return [...tableRightsSql(database, hosts), ...erasureSql(hosts)];
}
