/** The procedures that every server of Holdfast's own has. */
import type { AccountHosts } from '../accounts.ts';
import { erasureSql } from '../erasure.ts';
import { tableRightsSql } from '../table-rights.ts';

/** One statement a line, for the administrator. */
export function routinesSql(database: string, hosts: AccountHosts): string[] {
  return [...tableRightsSql(database, hosts), ...erasureSql(hosts)];
}
