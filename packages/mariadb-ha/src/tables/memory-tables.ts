/**
 * Keeps replication running beside MEMORY tables. Such a table is empty after a restart and in a clone, so the next change of
 * one of its rows would stop the replica, and another clone would not help.
 * See https://mariadb.com/kb/en/memory-storage-engine/ and https://mariadb.com/kb/en/replication-and-binary-log-system-variables/#slave_exec_mode.
 */

/**
 * One line of SQL for a session with the binary log off, best run before the server accepts clients. It does nothing
 * without a MEMORY table, or on Galera, whose servers have no binary log.
 *
 * It opens each MEMORY table, because the first session to do so after a start logs a TRUNCATE, which on a replica is
 * an errant transaction. It also lets the replica skip missing or duplicate rows until the next restart. MariaDB has
 * that setting only for all tables. A replication filter is no alternative: it would also skip the ALTER TABLE that
 * fixes the table.
 */
export const TOLERATE_MEMORY_TABLES = [
  'BEGIN NOT ATOMIC',
  // A table that is dropped meanwhile must not keep the server from starting.
  'DECLARE CONTINUE HANDLER FOR SQLEXCEPTION BEGIN END;',
  "FOR found IN (SELECT REPLACE(TABLE_SCHEMA, '`', '``') AS db, REPLACE(TABLE_NAME, '`', '``') AS name",
  "FROM information_schema.TABLES WHERE @@log_bin AND ENGINE = 'MEMORY' AND TABLE_TYPE <> 'TEMPORARY'",
  "AND TABLE_SCHEMA NOT IN ('information_schema', 'mysql', 'performance_schema', 'sys')) DO",
  "SET GLOBAL slave_exec_mode = 'IDEMPOTENT';",
  "EXECUTE IMMEDIATE CONCAT('DO (SELECT 1 FROM `', found.db, '`.`', found.name, '` LIMIT 1)');",
  'END FOR;',
  'END',
].join(' ');

interface Session {
  run(...statements: readonly string[]): Promise<void>;
}

/** Runs `TOLERATE_MEMORY_TABLES` and restores the session's settings. */
export async function tolerateMemoryTables(session: Session): Promise<void> {
  await session.run(
    'SET @logs = @@SESSION.sql_log_bin, SESSION sql_log_bin = 0',
    TOLERATE_MEMORY_TABLES,
    'SET SESSION sql_log_bin = @logs',
  );
}

const ROW_ERROR = /Could not execute \w+_rows\w* event on table /;

/** Called on a replica whose SQL thread has stopped with this error, before the thread is started again. */
export async function tolerateMemoryTable(session: Session, error: string): Promise<void> {
  if (ROW_ERROR.test(error)) await tolerateMemoryTables(session);
}
