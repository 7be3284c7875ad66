/**
 * Generates synthetic rows for the shadow's empty tables, so that recorded statements find something. The values match
 * those in recordings: numbers from 1, strings of x, one day in 2020, and a future day in every second row. Rows with
 * the same number join with each other, since keys are mostly numbers or strings.
 */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import { refusalNumber } from '@holdfast/mariadb';
import { quotedName } from '@holdfast/mariadb/sql';
import { journalTable, leaseTable } from '@holdfast/mariadb/tables';
import { membersOf } from '../../record/schema-words.ts';

export interface FillColumn {
  readonly name: string;
  /** The server's type name, such as `varchar`. */
  readonly type: string;
  /** The type with its length or members, such as `varchar(30)`. */
  readonly wholeType: string;
  /** The maximum number of characters or bytes. */
  readonly length: number | null;
  readonly isJson: boolean;
}

/** The string length for each row. */
const textLengths = [8, 16, 4, 32, 2];

/** @returns the tables that have been given rows */
export async function fillEmptyTables(
  connection: Connection,
  database: string,
  without: ReadonlySet<string> = new Set(),
): Promise<string[]> {
  const filled: string[] = [];
  await connection.query('SET SESSION foreign_key_checks = 0');
  for (const [table, columns] of await fillableTables(connection, database)) {
    if (without.has(table)) continue;
    const [present] = await connection.query<RowDataPacket[]>(`SELECT 1 FROM ${quotedName(table)} LIMIT 1`);
    if (present.length === 0 && (await fill(connection, table, columns))) filled.push(table);
  }
  await connection.query('SET SESSION foreign_key_checks = 1');
  return filled;
}

async function fillableTables(
  connection: Connection,
  database: string,
): Promise<ReadonlyMap<string, readonly FillColumn[]>> {
  const [rows] = await connection.query<RowDataPacket[]>(
    `SELECT c.TABLE_NAME AS tab, c.COLUMN_NAME AS name, DATA_TYPE AS type, COLUMN_TYPE AS whole_type,
       CHARACTER_MAXIMUM_LENGTH AS length,
       EXISTS (SELECT 1 FROM information_schema.CHECK_CONSTRAINTS k WHERE k.CONSTRAINT_SCHEMA = c.TABLE_SCHEMA
         AND k.TABLE_NAME = c.TABLE_NAME AND k.CHECK_CLAUSE = CONCAT('json_valid(\`', c.COLUMN_NAME, '\`)')) AS is_json
     FROM information_schema.COLUMNS c JOIN information_schema.TABLES t USING (TABLE_SCHEMA, TABLE_NAME)
     WHERE c.TABLE_SCHEMA = ? AND t.TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED')
       AND c.TABLE_NAME NOT IN (?, ?) AND c.IS_GENERATED = 'NEVER'
     ORDER BY c.TABLE_NAME, c.ORDINAL_POSITION`,
    [database, journalTable, leaseTable],
  );
  const tables = new Map<string, FillColumn[]>();
  for (const row of rows) {
    const table = String(row['tab']);
    const column = {
      name: String(row['name']),
      type: String(row['type']),
      wholeType: String(row['whole_type']),
      length: row['length'] === null ? null : Number(row['length']),
      isJson: row['is_json'] === 1,
    };
    tables.set(table, [...(tables.get(table) ?? []), column]);
  }
  return tables;
}

/** A row that the table rejects is skipped, since the meaning of its constraints is unknown. */
async function fill(connection: Connection, table: string, columns: readonly FillColumn[]): Promise<boolean> {
  const names = columns.map(({ name }) => quotedName(name)).join(', ');
  let isFilled = false;
  for (const number of textLengths.keys()) {
    for (const values of [syntheticRow(columns, number + 1), shiftedRow(columns, number + 1)]) {
      if (!(await isTaken(connection, `INSERT INTO ${quotedName(table)} (${names}) VALUES (?)`, values)))
        continue;
      isFilled = true;
      break;
    }
  }
  return isFilled;
}

async function isTaken(connection: Connection, sql: string, values: readonly unknown[]): Promise<boolean> {
  try {
    await connection.query(sql, [values]);
    return true;
  } catch (error) {
    refusalNumber(error);
    return false;
  }
}

type Value = string | number | Buffer;

function syntheticRow(columns: readonly FillColumn[], number: number): Value[] {
  return columns.map((column) => syntheticValue(column, number));
}

/** Like `syntheticRow`, but with a different value in each column, for constraints such as payer <> payee. Pure. */
export function shiftedRow(columns: readonly FillColumn[], number: number): Value[] {
  return columns.map((column, index) =>
    syntheticValue(column, ((number - 1 + index) % textLengths.length) + 1),
  );
}

/** Returns a column's value in the row with this 1-based number. Pure. */
export function syntheticValue(column: FillColumn, number: number): Value {
  const { type, wholeType, isJson } = column;
  if (isJson) return '{}';
  if (withDay.has(type)) return `${days[(number - 1) % days.length]}${type === 'date' ? '' : ' 03:14:08'}`;
  const fixed = fixedValues[type];
  if (fixed !== undefined) return fixed;
  if (type === 'enum' || type === 'set') {
    const members = membersOf(wholeType);
    return members[(number - 1) % members.length] ?? '';
  }
  return textOrNumber(column, number);
}

/** The day that recordings use, and a future day for things that have not expired. */
const days = ['2020-01-20', '2037-01-20'] as const;
const withDay = new Set(['date', 'datetime', 'timestamp']);

/** These types have one fixed value, so a table with such a key gets one row. */
const fixedValues: Readonly<Record<string, string>> = {
  time: '03:14:08',
  year: '2020',
  uuid: '00000000-0000-4000-8000-000000000001',
  inet6: '::1',
  inet4: '127.0.0.1',
};

function textOrNumber({ type, length }: FillColumn, number: number): Value {
  if (length === null) return number;
  const text = 'x'.repeat(Math.min(textLengths[number - 1] ?? 1, length));
  return /binary|blob/.test(type) ? Buffer.from(text.replaceAll('x', 'a')) : text;
}
