/** Sends a table's rows from the primary to the other servers, as row events. An interruption at any point loses no row. */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import { quotedName } from '@holdfast/mariadb/sql';
import { copyTable } from '@holdfast/mariadb/tables';

/** The rows must be restored exactly, including an id of 0 or a zero date. */
const verbatim = "SET STATEMENT sql_mode = 'NO_AUTO_VALUE_ON_ZERO', foreign_key_checks = 0 FOR";

export async function wouldFireTriggers(connection: Connection, table: string): Promise<boolean> {
  const [rows] = await connection.query<RowDataPacket[]>(
    `SELECT 1 FROM information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA = DATABASE() AND EVENT_OBJECT_TABLE = ?
       AND EVENT_MANIPULATION <> 'UPDATE'`,
    [table],
  );
  if (rows.length === 0) return false;
  const [found] = await connection.query<RowDataPacket[]>(`SELECT 1 FROM ${quotedName(table)} LIMIT 1`);
  return found.length > 0;
}

/** Deletes and reinserts all rows in one transaction. The other servers skip the deletion of a row that they lack. */
export async function rewriteRows(connection: Connection, name: string): Promise<void> {
  const table = quotedName(name);
  const columns = await storedColumns(connection, name);
  try {
    for (const sql of [
      `${verbatim} CREATE OR REPLACE TEMPORARY TABLE holdfast_rows ENGINE = InnoDB SELECT ${columns} FROM ${table} LIMIT 0`,
      'START TRANSACTION',
      `${verbatim} INSERT INTO holdfast_rows (${columns}) SELECT ${columns} FROM ${table} FOR UPDATE`,
      `${verbatim} DELETE FROM ${table}`,
      `${verbatim} INSERT INTO ${table} (${columns}) SELECT ${columns} FROM holdfast_rows`,
      'COMMIT',
      'DROP TEMPORARY TABLE holdfast_rows',
    ])
      await connection.query(sql);
  } catch (error) {
    await connection.query('ROLLBACK').catch(() => undefined);
    throw error;
  }
}

/** Returns whether the table has triggers or takes part in a foreign key, which a copy of it would lack. */
export async function hasReferences(connection: Connection, table: string): Promise<boolean> {
  const [rows] = await connection.query<RowDataPacket[]>(
    `SELECT 1 FROM information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA = DATABASE() AND EVENT_OBJECT_TABLE = ?
     UNION SELECT 1 FROM information_schema.REFERENTIAL_CONSTRAINTS
       WHERE CONSTRAINT_SCHEMA = DATABASE() AND ? IN (TABLE_NAME, REFERENCED_TABLE_NAME)`,
    [table, table],
  );
  return rows.length > 0;
}

/** Swaps the table for a copy. It needs no key that the servers agree on, but nobody may write to the table meanwhile. */
export async function replaceByCopy(connection: Connection, name: string): Promise<void> {
  const table = quotedName(name);
  const columns = await storedColumns(connection, name);
  for (const sql of [
    `${verbatim} CREATE OR REPLACE TABLE ${copyTable} LIKE ${table}`,
    `${verbatim} INSERT INTO ${copyTable} (${columns}) SELECT ${columns} FROM ${table}`,
    'COMMIT',
    `RENAME TABLE ${table} TO ${copyTable}_old, ${copyTable} TO ${table}, ${copyTable}_old TO ${copyTable}`,
    `DROP TABLE ${copyTable}`,
  ])
    await connection.query(sql);
}

async function storedColumns(connection: Connection, table: string): Promise<string> {
  const [found] = await connection.query<RowDataPacket[]>(
    `SELECT COLUMN_NAME AS name FROM information_schema.COLUMNS
     WHERE TABLE_SCHEMA = DATABASE() AND TABLE_NAME = ? AND IS_GENERATED = 'NEVER' ORDER BY ORDINAL_POSITION`,
    [table],
  );
  return found.map((row) => quotedName(String(row['name']))).join(', ');
}
