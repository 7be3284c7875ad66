/**
 * Checks that a column can be a backfill's key, and converts keys to text and back so that they compare exactly as the
 * column does.
 */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import { quotedName } from '@holdfast/mariadb/sql';
import type { Backfill } from '../files/migration-set.ts';

export interface KeyColumn {
  /** The quoted table and column names. */
  readonly table: string;
  readonly column: string;
  /** Returns the SQL that converts a key to text. */
  readonly text: (value: string) => string;
  /** The SQL that converts a text parameter back to a key. */
  readonly value: string;
  /** The server's estimate of the table's row count. */
  readonly rows: number;
}

interface ColumnFacts {
  readonly type: string;
  readonly columnType: string;
  readonly charset: string | null;
  readonly collation: string | null;
  readonly nullable: string;
  readonly extra: string;
  readonly generated: string | null;
}

/**
 * Looks up the key column.
 * @returns the reason as a string if the column is unsuitable
 */
export async function readKeyColumn(
  connection: Connection,
  database: string,
  { table, key }: Backfill,
): Promise<KeyColumn | string> {
  const [[found]] = await connection.query<RowDataPacket[]>(
    `SELECT t.TABLE_TYPE AS kind, IFNULL(t.TABLE_ROWS, 0) AS estimate, IFNULL(e.TRANSACTIONS, 'NO') AS transactions
     FROM information_schema.TABLES t LEFT JOIN information_schema.ENGINES e ON e.ENGINE = t.ENGINE
     WHERE t.TABLE_SCHEMA = ? AND t.TABLE_NAME = ?`,
    [database, table],
  );
  const { kind, estimate, transactions } = (found ?? {}) as Record<string, unknown>;
  if (kind === undefined) return `there is no table ${table} to backfill`;
  if (kind === 'VIEW') return `${table} is a view: name its base table`;
  if (transactions !== 'YES')
    return `the table ${table} is not transactional: a chunk can't be committed together with its progress`;
  const [[facts]] = await connection.query<RowDataPacket[]>(
    `SELECT DATA_TYPE AS type, COLUMN_TYPE AS columnType, CHARACTER_SET_NAME AS charset, COLLATION_NAME AS collation,
       IS_NULLABLE AS nullable, EXTRA AS extra, GENERATION_EXPRESSION AS generated
     FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ? AND COLUMN_NAME = ?`,
    [database, table, key],
  );
  if (!facts) return `the table ${table} has no column ${key} to use as the key`;
  const column = facts as unknown as ColumnFacts;
  const obstacle = obstacleOf(`${table}.${key}`, column);
  if (obstacle !== undefined) return obstacle;
  if (!(await isUnique(connection, database, { table, key })))
    return `${table}.${key} has no unique index of its own: rows with the same key could be in two chunks`;
  const form = formOf(column);
  if (!form)
    return `${table}.${key} is a ${column.type}: a backfill needs a numeric, string, date or binary key`;
  return {
    table: `${quotedName(database)}.${quotedName(table)}`,
    column: quotedName(key),
    rows: Number(estimate),
    ...form,
  };
}

/** Rejects a column whose values can be missing, or can change without the migrator noticing. */
function obstacleOf(name: string, { nullable, extra, generated }: ColumnFacts): string | undefined {
  if (nullable === 'YES') return `${name} may be NULL: a row without a key would be skipped`;
  if (generated !== null) return `${name} is generated: its value changes with other columns`;
  if (/on update/i.test(extra)) return `${name} changes by itself (${extra}): a row could be processed twice`;
  return undefined;
}

async function isUnique(
  connection: Connection,
  database: string,
  { table, key }: Pick<Backfill, 'table' | 'key'>,
): Promise<boolean> {
  const [rows] = await connection.query<RowDataPacket[]>(
    `SELECT INDEX_NAME FROM information_schema.STATISTICS WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ?
     GROUP BY INDEX_NAME HAVING COUNT(*) = 1 AND MAX(NON_UNIQUE) = 0 AND MAX(COLUMN_NAME) = ? AND MAX(SUB_PART) IS NULL`,
    [database, table, key],
  );
  return rows.length > 0;
}

const integers = new Set(['tinyint', 'smallint', 'mediumint', 'int', 'bigint']);

/** Returns the conversions for a column type, or undefined for a type whose order or equality does not survive them. */
function formOf(column: ColumnFacts): Pick<KeyColumn, 'text' | 'value'> | undefined {
  const { type, columnType, charset, collation } = column;
  const asText = (value: string): string => `CONVERT(${value} USING utf8mb4)`;
  if (integers.has(type)) {
    return { text: asText, value: `CAST(? AS ${columnType.includes('unsigned') ? 'UNSIGNED' : 'SIGNED'})` };
  }
  switch (type) {
    case 'decimal':
      return { text: asText, value: `CAST(? AS ${columnType.replace(/ .*/, '')})` };
    case 'char':
    case 'varchar':
      return { text: asText, value: `CONVERT(? USING ${charset ?? ''}) COLLATE ${collation ?? ''}` };
    case 'binary':
    case 'varbinary':
      return { text: (value) => `HEX(${value})`, value: 'UNHEX(?)' };
    case 'date':
      return { text: asText, value: 'CAST(? AS DATE)' };
    case 'datetime':
      return { text: asText, value: 'CAST(? AS DATETIME(6))' };
    case 'uuid':
      return { text: asText, value: 'CAST(? AS UUID)' };
    default:
      return undefined;
  }
}
