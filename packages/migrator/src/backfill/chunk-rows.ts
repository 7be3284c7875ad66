/** The queries that a chunk's transaction runs on the backfilled table. */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import type { KeyColumn } from './key-column.ts';

interface ChunkRequest {
  /** The last key of the previous chunk, or undefined for the first chunk. */
  readonly last: string | undefined;
  /** The chunk size. Only the last chunk of the table has fewer rows. */
  readonly rows: number;
  /** The same lock mode that the statement itself will take. */
  readonly lock: 'FOR UPDATE' | 'LOCK IN SHARE MODE';
}

/**
 * Stores the next chunk's first and last key in the variables that the statement reads. It locks the chunk's rows and
 * gaps, from the previous chunk on, and up to the end of the table for the last chunk. The backfill never returns to a
 * range, so this waits for inserts in progress and blocks new ones.
 */
export async function nextChunk(
  connection: Connection,
  { table, column, text, value }: KeyColumn,
  { last, rows, lock }: ChunkRequest,
): Promise<{ last: string; rows: number; isAtMark: boolean } | undefined> {
  if (last !== undefined) await connection.query(`SET @holdfast_last = ${value}`, [last]);
  const behind = last === undefined ? '' : `WHERE ${column} > @holdfast_last`;
  await connection.query(
    `SELECT MIN(k), MAX(k), COUNT(*) INTO @chunk_first, @chunk_last, @holdfast_rows
     FROM (SELECT ${column} AS k FROM ${table} ${behind} ORDER BY ${column} LIMIT ${rows} ${lock}) AS chunk`,
  );
  const [[found]] = await connection.query<RowDataPacket[]>(
    // The comparison goes through the column, because comparing variables would ignore its type and collation.
    `SELECT @holdfast_rows AS number, ${text('@chunk_last')} AS last, NOT EXISTS (
       SELECT 1 FROM ${table} WHERE ${column} > @chunk_last AND ${column} <= @holdfast_mark) AS passed`,
  );
  const count = Number(found?.['number']);
  if (count === 0) return undefined;
  return { rows: count, last: String(found?.['last']), isAtMark: Number(found?.['passed']) === 1 };
}

/** Remembers the table's current last key. Call it outside a transaction. */
export async function markLastRow(connection: Connection, { table, column }: KeyColumn): Promise<void> {
  await connection.query(`SELECT MAX(${column}) INTO @holdfast_mark FROM ${table}`);
}

/** Returns a checksum of the chunk's keys. This locks the rows, so no other session can add one. */
export async function keysOf(connection: Connection, { table, column }: KeyColumn): Promise<string> {
  const [[sum]] = await connection.query<RowDataPacket[]>(
    `SELECT COUNT(*) AS number, BIT_XOR(CRC32(${column})) AS mixed FROM ${table}
     WHERE ${column} BETWEEN @chunk_first AND @chunk_last FOR UPDATE`,
  );
  return `${String(sum?.['number'])} ${String(sum?.['mixed'])}`;
}

/** Remembers the last key in this transaction's snapshot, which excludes rows that other sessions add later. */
export async function rememberEnd(connection: Connection, { table, column }: KeyColumn): Promise<void> {
  await connection.query(`SELECT MAX(${column}) INTO @holdfast_end FROM ${table}`);
}

export async function hasRowsAfterEnd(
  connection: Connection,
  { table, column }: KeyColumn,
): Promise<boolean> {
  const [[found]] = await connection.query<RowDataPacket[]>(
    `SELECT EXISTS (SELECT 1 FROM ${table} WHERE ${column} > @holdfast_end) AS grown`,
  );
  return Number(found?.['grown']) === 1;
}
