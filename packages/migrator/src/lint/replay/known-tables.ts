/** Reads the tables that the running version knows, and their rows, through the names that it knows. */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import { isAccepted } from '@holdfast/mariadb';
import { quotedName } from '@holdfast/mariadb/sql';
import { journalTable, leaseTable } from '@holdfast/mariadb/tables';
import type { KnownTable, TableRows } from './effect.ts';

/** Rows of larger tables are not compared. Writes to them show only in the affected-row count. */
const mostRows = 2_000;

/** Returns the database's base tables that are small enough to be compared row by row. */
export async function knownTables(connection: Connection, database: string): Promise<KnownTable[]> {
  const [rows] = await connection.query<RowDataPacket[]>(
    `SELECT c.TABLE_NAME AS name, c.COLUMN_NAME AS col, c.COLUMN_KEY = 'PRI' AS is_key
     FROM information_schema.COLUMNS c JOIN information_schema.TABLES t USING (TABLE_SCHEMA, TABLE_NAME)
     WHERE c.TABLE_SCHEMA = ? AND t.TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED')
       AND c.TABLE_NAME NOT IN (?, ?) AND t.TABLE_ROWS <= ? ORDER BY c.TABLE_NAME, c.ORDINAL_POSITION`,
    [database, journalTable, leaseTable, mostRows],
  );
  const tables = new Map<string, { columns: string[]; key: string[] }>();
  for (const { name, col, is_key: isKey } of rows as { name: string; col: string; is_key: number }[]) {
    const table = tables.getOrInsert(name, { columns: [], key: [] });
    table.columns.push(col);
    if (isKey === 1) table.key.push(col);
  }
  return [...tables].map(([name, { columns, key }]) => ({ name, columns, key }));
}

/** Returns the parts of `tables` that can still be read, through tables or views of the same names. */
export async function readableTables(
  connection: Connection,
  database: string,
  tables: readonly KnownTable[],
): Promise<KnownTable[]> {
  const [rows] = await connection.query<RowDataPacket[]>(
    'SELECT TABLE_NAME AS name, COLUMN_NAME AS col FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = ?',
    [database],
  );
  const present = new Set(rows.map((row) => `${String(row['name'])}.${String(row['col'])}`));
  const readable: KnownTable[] = [];
  for (const { name, columns, key } of tables) {
    const isPresent = (column: string): boolean => present.has(`${name}.${column}`);
    const table = { name, columns: columns.filter(isPresent), key: key.filter(isPresent) };
    if (table.columns.length > 0 && (await canBeRead(connection, table))) readable.push(table);
  }
  return readable;
}

/** A view may exist but be broken. */
function canBeRead(connection: Connection, table: KnownTable): Promise<boolean> {
  return isAccepted(connection.query(`${rowsText(table)} LIMIT 0`));
}

/** Returns the query for the known columns of all rows of a table. */
export function rowsText({ name, columns }: KnownTable): string {
  return `SELECT ${columns.map(quotedName).join(', ')} FROM ${quotedName(name)}`;
}

/** Returns the current rows. The connection must allow multiple statements. */
export async function readRows(connection: Connection, tables: readonly KnownTable[]): Promise<TableRows> {
  if (tables.length === 0) return [];
  // The extra statement ensures that the driver always returns a list of result sets.
  const sql = [...tables.map(rowsText), 'DO 0'].join(';\n');
  const [sets] = await connection.query<RowDataPacket[][]>({ sql, typeCast: asText });
  return sets.slice(0, tables.length);
}

/** Keeps every value in the server's text form, so that the driver's conversions play no part. */
export function asText(field: { string(): string | null }): string | null {
  return field.string();
}
