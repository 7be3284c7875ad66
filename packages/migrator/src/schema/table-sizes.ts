/** Reads the sizes of the live tables, and defines when a table is large. */

import type { Connection, RowDataPacket } from 'mysql2/promise';

/** The server's estimate of a live table's size. */
export interface TableSize {
  readonly rows: number;
  /** The size including indexes. */
  readonly bytes: number;
}

/** The sizes by table name. */
export type TableSizes = ReadonlyMap<string, TableSize>;

export const megabyte = 1_048_576;

/** A table up to this size is rewritten in about a second. */
export const smallBytes = 20 * megabyte;

/** The rewrite throughput on a cloud disk. This is only an order of magnitude. */
const bytesEachSecond = 20 * megabyte;

/** Estimates how many seconds it takes to rewrite this many bytes. */
export function secondsToWrite(bytes: number): number {
  return Math.ceil(bytes / bytesEachSecond);
}

export function hasLarge(sizes: TableSizes, fromBytes: number): boolean {
  return [...sizes.values()].some(({ bytes }) => bytes > fromBytes);
}

/**
 * Returns the sizes of all tables, or of one. On a case-sensitive server, `table` also matches names that differ only
 * in case.
 */
export async function readTableSizes(
  connection: Connection,
  database: string,
  table?: string,
): Promise<TableSizes> {
  const [rows] = await connection.query<RowDataPacket[]>(
    `SELECT TABLE_NAME AS name, TABLE_ROWS AS count, DATA_LENGTH + INDEX_LENGTH AS bytes
     FROM information_schema.TABLES WHERE TABLE_SCHEMA = ? AND DATA_LENGTH IS NOT NULL
       ${table === undefined ? '' : 'AND TABLE_NAME = ?'} ORDER BY bytes DESC`,
    [database, ...(table === undefined ? [] : [table])],
  );
  return new Map(
    rows.map((row) => [String(row['name']), { rows: Number(row['count']), bytes: Number(row['bytes']) }]),
  );
}
