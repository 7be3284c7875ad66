/**
 * The layout of the journal table, and the upgrade of an older release's table. Columns are only ever added, so an
 * older release can still read it.
 */

import type { Connection } from 'mysql2/promise';
import { errorNumber } from '@holdfast/mariadb';
import { quotedName } from '@holdfast/mariadb/sql';
import { journalTable } from '@holdfast/mariadb/tables';
import { changeOwnTable } from '../connection/change-own-table.ts';

/** The connection and table through which a journal is accessed. */
export interface JournalLocation {
  readonly connection: Connection;
  /** The quoted name, including the database. */
  readonly table: string;
}

export function journalLocation(connection: Connection, database: string): JournalLocation {
  return { connection, table: `${quotedName(database)}.${quotedName(journalTable)}` };
}

/**
 * Creates the table or upgrades an older one. It checks first, so that a migrator without the CREATE privilege can use
 * an existing table.
 */
export async function prepareJournal({ connection, table }: JournalLocation): Promise<void> {
  try {
    await connection.execute(probeJournal(table));
  } catch (error) {
    if (!lacksTable(error) && !lacksColumn(error)) throw error;
    await changeOwnTable(connection, lacksTable(error) ? createJournal(table) : upgradeJournal(table));
  }
}

/** Returns whether a statement failed because the table does not exist. */
export function lacksTable(error: unknown): boolean {
  return errorNumber(error) === 1146;
}

/** Returns whether a statement failed because a column does not exist. */
export function lacksColumn(error: unknown): boolean {
  return errorNumber(error) === 1054;
}

/** Returns the SQL that creates the table. `table` must be quoted. */
function createJournal(table: string): string {
  return `CREATE TABLE IF NOT EXISTS ${table} (
    version VARCHAR(100) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    statement INT UNSIGNED NOT NULL,
    name VARCHAR(200) NOT NULL,
    hash CHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    checksum CHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    statements INT UNSIGNED NOT NULL,
    state ENUM('running', 'applied', 'failed') CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    began BOOLEAN NOT NULL,
    fingerprint_before CHAR(64) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    started_at DATETIME(3) NOT NULL COMMENT 'UTC',
    finished_at DATETIME(3) NULL COMMENT 'UTC',
    duration_ms BIGINT UNSIGNED NULL,
    error TEXT NULL,
    applied_by VARCHAR(400) NOT NULL,
    ${addedColumns.map(({ name, type }) => `${name} ${type}`).join(',\n    ')},
    PRIMARY KEY (version, statement)
  ) ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COMMENT = 'What Holdfast has migrated; not to be edited'`;
}

/** Returns the SQL that adds the missing columns to an older release's table. */
function upgradeJournal(table: string): string {
  const added = addedColumns.map(({ name, type }) => `ADD COLUMN IF NOT EXISTS ${name} ${type}`);
  return `ALTER TABLE ${table} ${added.join(', ')}`;
}

/** Returns a query that fails unless the table has every column. */
function probeJournal(table: string): string {
  return `SELECT ${addedColumns.map(({ name }) => name).join(', ')} FROM ${table} LIMIT 0`;
}

/** The columns that the first release did not have. */
const addedColumns = [
  { name: 'epoch', type: "BIGINT UNSIGNED NOT NULL DEFAULT 0 COMMENT 'of the lease of who wrote it last'" },
  { name: 'fingerprint_after', type: 'CHAR(64) CHARACTER SET ascii COLLATE ascii_bin NULL' },
  { name: 'is_single', type: "BOOLEAN NULL COMMENT 'one schema change and nothing else'" },
  { name: 'changes', type: "MEDIUMTEXT NULL COMMENT 'JSON: objects before and after'" },
  { name: 'text', type: "MEDIUMTEXT NULL COMMENT 'the statement, when it is short and has no password'" },
  { name: 'repaired_at', type: "DATETIME(3) NULL COMMENT 'UTC'" },
  { name: 'repaired_by', type: 'VARCHAR(400) NULL' },
  { name: 'repair', type: 'TEXT NULL' },
  { name: 'chunks', type: "TEXT NULL COMMENT 'JSON: how far a backfill is'" },
  { name: 'phase', type: "VARCHAR(20) CHARACTER SET ascii COLLATE ascii_bin NULL COMMENT 'of its file'" },
] as const;
