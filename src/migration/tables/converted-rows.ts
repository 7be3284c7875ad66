/**
 * ALTER TABLE … ENGINE=InnoDB converts the rows that each server has. Where those differ, the servers would be left with
 * InnoDB tables that differ, and nothing would warn of it any more. So the primary writes its rows again afterwards.
 */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import { quotedName } from '../../database/accounts.ts';
import { hasLocalRows } from '../../database/tables/table-safety.ts';
import { reasonOf } from '../connection/connect.ts';
import { MigrationFailure } from '../migration-failure.ts';
import type { StatementTask, MigrationContext } from '../run/run-statement.ts';
import type { SchemaChange } from '../schema/schema-difference.ts';
import { tableChanges } from './new-problems.ts';

/**
 * Calls `run` for a statement with these changes, and then rewrites the rows of any converted table.
 * @throws MigrationFailure
 */
export async function keepingRows(
  { topology, beside }: MigrationContext,
  { file, statement, changes }: StatementTask & { readonly changes: SchemaChange },
  run: () => Promise<void>,
): Promise<void> {
  const converted = topology
    ? tableChanges(changes).flatMap(({ before, after }) =>
        before && hasLocalRows(before.engine, topology) && after?.engine === 'InnoDB' ? [after.name] : [],
      )
    : [];
  for (const table of converted) {
    if (!(await wouldFireTriggers(await beside.connection(), table))) continue;
    const reason = `the rows of ${table} have to be written again after it, which would fire its triggers: drop them before this statement, and create them again after it`;
    throw new MigrationFailure(file, statement, reason);
  }
  await run();
  for (const table of converted)
    await rewriteRows(await beside.connection(), table).catch((cause: unknown) => {
      const reason = `${table} is converted, but its rows were not copied to the other servers (${reasonOf(cause)}): delete and insert them again in one transaction`;
      throw new MigrationFailure(file, statement, reason);
    });
}

async function wouldFireTriggers(connection: Connection, table: string): Promise<boolean> {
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
async function rewriteRows(connection: Connection, name: string): Promise<void> {
  const [found] = await connection.query<RowDataPacket[]>(
    `SELECT COLUMN_NAME AS name FROM information_schema.COLUMNS
     WHERE TABLE_SCHEMA = DATABASE() AND TABLE_NAME = ? AND IS_GENERATED = 'NEVER' ORDER BY ORDINAL_POSITION`,
    [name],
  );
  const [table, columns] = [quotedName(name), found.map((row) => quotedName(String(row['name']))).join(', ')];
  // The rows must be restored exactly, including an id of 0 or a zero date.
  const verbatim = "SET STATEMENT sql_mode = 'NO_AUTO_VALUE_ON_ZERO', foreign_key_checks = 0 FOR";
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
