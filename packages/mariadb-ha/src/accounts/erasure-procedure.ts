/** The server's side of an erasure, which keeps the erased value out of the binary logs. See erasure.ts in @holdfast/mariadb. */
import { ERASURE_PROCEDURE, MINIMAL_IMAGE } from '@holdfast/mariadb/tables';
import type { AccountHosts } from './database-accounts.ts';
import { migratorProcedure } from './table-privileges.ts';

export function erasureSql(hosts: AccountHosts): string[] {
  return migratorProcedure(
    ERASURE_PROCEDURE,
    `BEGIN ${MINIMAL_IMAGE}; IF NOT @@GLOBAL.wsrep_on THEN SET SESSION binlog_format = STATEMENT; END IF; END`,
    hosts,
  );
}

/**
 * Wraps a statement that starts a replica's applier threads. They copy the global format when they start, and with MIXED they
 * log a statement as a statement and rows as rows. The server runs this to its end even if the agent's connection breaks.
 */
export function keepingStatements(start: string): string {
  const restore = 'SET GLOBAL binlog_format = ROW';
  return `BEGIN NOT ATOMIC DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ${restore}; RESIGNAL; END; SET GLOBAL binlog_format = MIXED; ${start}; ${restore}; END`;
}
