/**
 * Creates the ledger's tables.
 *
 * `queued` flags rows that an application has inserted and that are not yet numbered. It is an indexed column, because
 * not every account could create a trigger. Row 1 of the sequencer table is the lease, and readers update row 2 to
 * force a sync.
 */
import type { Connection } from 'mysql2/promise';
import { entryTable, headTable, itemTable, nodeTable, sequencerTable } from '@holdfast/mariadb/tables';
import { MAX_KEY_LENGTH, MAX_LOG_NAME_LENGTH } from './limits.ts';

const log = `log VARCHAR(${MAX_LOG_NAME_LENGTH}) CHARACTER SET ascii COLLATE ascii_bin NOT NULL`;

/** TEXT holds the longest payload. */
const statements: readonly string[] = [
  `CREATE TABLE IF NOT EXISTS ${itemTable} (
     id BIGINT UNSIGNED NOT NULL AUTO_INCREMENT PRIMARY KEY,
     ${log},
     entry_key VARCHAR(${MAX_KEY_LENGTH}) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT NULL,
     queued TINYINT NOT NULL DEFAULT 1,
     payload TEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin,
     UNIQUE KEY submitted_once (log, entry_key),
     KEY queue (queued),
     CONSTRAINT log_name CHECK (log REGEXP '^[a-z0-9]' AND log NOT REGEXP '[^a-z0-9._-]' AND entry_key <> ''),
     CONSTRAINT payload_is_there CHECK (payload IS NOT NULL OR queued = 0)
   ) ENGINE = InnoDB`,
  `CREATE TABLE IF NOT EXISTS ${entryTable} (
     ${log},
     seq BIGINT UNSIGNED NOT NULL,
     item BIGINT UNSIGNED NOT NULL,
     time BIGINT UNSIGNED NOT NULL COMMENT 'microseconds since 1970',
     salt BINARY(16),
     payload_hash BINARY(32) NOT NULL,
     PRIMARY KEY (log, seq),
     UNIQUE KEY numbered_once (item)
   ) ENGINE = InnoDB`,
  `CREATE TABLE IF NOT EXISTS ${nodeTable} (
     ${log},
     level TINYINT UNSIGNED NOT NULL,
     position BIGINT UNSIGNED NOT NULL,
     hash BINARY(32) NOT NULL,
     PRIMARY KEY (log, level, position)
   ) ENGINE = InnoDB`,
  `CREATE TABLE IF NOT EXISTS ${headTable} (
     ${log} PRIMARY KEY,
     epoch BIGINT UNSIGNED NOT NULL,
     size BIGINT UNSIGNED NOT NULL,
     time BIGINT UNSIGNED NOT NULL,
     frontier VARBINARY(2048) NOT NULL
   ) ENGINE = InnoDB`,
  `CREATE TABLE IF NOT EXISTS ${sequencerTable} (
     id TINYINT UNSIGNED NOT NULL PRIMARY KEY,
     epoch BIGINT UNSIGNED NOT NULL,
     holder VARCHAR(64) CHARACTER SET ascii NOT NULL,
     address VARCHAR(255) CHARACTER SET ascii NOT NULL,
     until DATETIME(6) NOT NULL
   ) ENGINE = InnoDB`,
  `INSERT IGNORE INTO ${sequencerTable} VALUES (1, 0, '', '', '2000-01-01')`,
];

/** Leaves existing tables unchanged. */
export async function makeTables(connection: Connection): Promise<void> {
  for (const statement of statements) await connection.query(statement);
}
