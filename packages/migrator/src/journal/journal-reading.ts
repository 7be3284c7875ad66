/**
 * Reads the journal. This needs only the SELECT privilege and no lock. A missing table has no rows, and an older
 * release's table is read with the columns that it has.
 */

import type { RowDataPacket } from 'mysql2/promise';
import { parseProgress, type ChunkProgress } from '../backfill/chunk-progress.ts';
import { readRow, type JournalDetails, type JournalRow, type RowKey } from './journal-row.ts';
import { lacksColumn, lacksTable, type JournalLocation } from './journal-table.ts';
import type { SchemaChange } from '../schema/schema-difference.ts';
import type { AdoptionKind } from '../adopt/findings.ts';

/** The columns that every release has. */
const columns = `version, statement, name, hash, checksum, statements, state, began, fingerprint_before,
  TIMESTAMPDIFF(MICROSECOND, '1970-01-01', started_at) DIV 1000 AS started,
  TIMESTAMPDIFF(MICROSECOND, '1970-01-01', finished_at) DIV 1000 AS finished,
  duration_ms, error, applied_by`;

/** The additional columns of this release's table and of older ones, newest first. */
const added = [
  ', epoch, fingerprint_after, is_single, chunks, phase',
  ', epoch, fingerprint_after, is_single, chunks',
  ', epoch, fingerprint_after, is_single',
  '',
];

/** Returns all rows, ordered by version (as text) and statement, or none if there is no table yet. */
export async function readRows(location: JournalLocation): Promise<JournalRow[]> {
  for (const more of added) {
    try {
      return await selectRows(location, `${columns}${more}`);
    } catch (error) {
      if (lacksTable(error)) return [];
      if (!lacksColumn(error) || more === '') throw error;
    }
  }
  return [];
}

async function selectRows({ connection, table }: JournalLocation, selected: string): Promise<JournalRow[]> {
  const [rows] = await connection.execute<RowDataPacket[]>(
    `SELECT ${selected} FROM ${table} ORDER BY version, statement`,
  );
  return rows.map(readRow);
}

/** Returns a statement's stored text and changes. They are empty for a row from an older release. */
export async function readDetails(
  { connection, table }: JournalLocation,
  version: string,
  statement: number,
): Promise<JournalDetails> {
  try {
    const [rows] = await connection.execute<RowDataPacket[]>(
      `SELECT text, changes FROM ${table} WHERE version = ? AND statement = ?`,
      [version, statement],
    );
    const { text, changes } = (rows[0] ?? {}) as Readonly<Record<string, unknown>>;
    return {
      ...(typeof text === 'string' ? { text } : {}),
      ...(typeof changes === 'string' ? { changes: JSON.parse(changes) as SchemaChange } : {}),
    };
  } catch (error) {
    if (lacksColumn(error)) return {};
    throw error;
  }
}

/** Returns the versions that were recorded as applied without being run, and whether by a baseline or an adoption. */
export async function readCounted({
  connection,
  table,
}: JournalLocation): Promise<Map<string, AdoptionKind>> {
  try {
    const [rows] = await connection.query<RowDataPacket[]>(
      `SELECT DISTINCT version, repair LIKE 'baseline %' AS is_baseline FROM ${table}
       WHERE state = 'applied' AND (repair LIKE 'baseline %' OR repair LIKE 'taken over from %')`,
    );
    return new Map(
      rows.map((row) => [
        String(row['version']),
        Number(row['is_baseline']) === 1 ? 'baseline' : 'take-over',
      ]),
    );
  } catch (error) {
    if (lacksTable(error) || lacksColumn(error)) return new Map();
    throw error;
  }
}

/** Returns a backfill statement's progress, or undefined before its first chunk. */
export async function readChunks(
  { connection, table }: JournalLocation,
  { file, statement }: RowKey,
): Promise<ChunkProgress | undefined> {
  const [rows] = await connection.execute<RowDataPacket[]>(
    `SELECT chunks FROM ${table} WHERE version = ? AND statement = ?`,
    [file.version, statement.index],
  );
  const json: unknown = rows[0]?.['chunks'];
  return typeof json === 'string' ? parseProgress(json) : undefined;
}

/** Returns the state in a statement's row. Without a row, the statement has not begun. */
export async function readRowState(
  { connection, table }: JournalLocation,
  { file, statement }: RowKey,
): Promise<{ began: boolean; state?: string; epoch?: number }> {
  const [rows] = await connection.execute<RowDataPacket[]>(
    `SELECT began, state, epoch FROM ${table} WHERE version = ? AND statement = ? LIMIT 1`,
    [file.version, statement.index],
  );
  const [row] = rows;
  if (!row) return { began: false };
  return { began: Number(row['began']) === 1, state: String(row['state']), epoch: Number(row['epoch']) };
}
