/**
 * Keeps an erased value from being written to the binary logs once more. A row event holds the row as it was before the change,
 * and each replica logs it again. So an erasure is logged as a statement, which names only the row, and replicas pass it on as one.
 *
 * `binlog_row_image = NOBLOB` for the whole server is no alternative: with it, MariaDB 10.11 leaves other values on a replica
 * after REPLACE, and in the history of system-versioned tables.
 */
import type { AccountHosts } from './accounts.ts';
import { migratorProcedure } from './table-privileges.ts';

const PROCEDURE = 'mysql.holdfast_log_no_values';

/** Galera replicates only rows, so there the row image is reduced to the primary key and the new values. */
const MINIMAL_IMAGE = 'SET SESSION binlog_row_image = MINIMAL';

/**
 * Each of these statements changes how the session logs, and may be refused. The first works on Holdfast's own servers,
 * and the second on any server for an account with BINLOG ADMIN.
 */
export const BEFORE_ERASURE: readonly string[] = [
  // InnoDB cannot log a statement under READ COMMITTED, which `database.settings` may make the default.
  'SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ',
  `CALL ${PROCEDURE}()`,
  MINIMAL_IMAGE,
];

export function erasureSql(hosts: AccountHosts): string[] {
  return migratorProcedure(
    PROCEDURE,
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
