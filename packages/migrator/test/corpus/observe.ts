/** Sends a query of the corpus in a transaction that is rolled back, and compares what it did on two schemas. */

import type { Connection, ResultSetHeader, RowDataPacket } from 'mysql2/promise';
import { parameterValue, type CorpusQuery, type How } from './corpus.ts';

type Rows = readonly Readonly<Record<string, unknown>>[];

export interface Observation {
  /** The server's error. */
  readonly error?: string;
  /** The warning codes. */
  readonly warnings: readonly number[];
  /** The result of a read, or of a write's check. It is undefined if the check itself cannot run. */
  readonly rows: Rows | undefined;
  /** For a write, the affected-row count. */
  readonly affected?: number;
}

type Result = RowDataPacket[] | ResultSetHeader;

/** Runs the query and records its behavior. The connection must return dates as strings. */
export async function observe(connection: Connection, query: CorpusQuery): Promise<Observation> {
  await connection.query('START TRANSACTION');
  try {
    const [result] = await connection.execute<Result>(query.sql, query.params.map(parameterValue));
    const [warnings] = await connection.query<RowDataPacket[]>('SHOW WARNINGS');
    const codes = warnings.map((row) => Number(row['Code']));
    if (Array.isArray(result)) return { warnings: codes, rows: plain(result) };
    return { warnings: codes, rows: await check(connection, query), affected: result.affectedRows };
  } catch (error) {
    return { error: (error as Error).message, warnings: [], rows: [] };
  } finally {
    await connection.query('ROLLBACK');
  }
}

/** The check is not part of the old version, so its failure means nothing. */
async function check(connection: Connection, { check }: CorpusQuery): Promise<Rows | undefined> {
  if (check === undefined) return [];
  try {
    const [rows] = await connection.query<RowDataPacket[]>(check);
    return plain(rows);
  } catch {
    return undefined;
  }
}

function plain(rows: readonly RowDataPacket[]): Record<string, unknown>[] {
  return rows.map((row) => ({ ...row }));
}

/** Returns how the query's behavior differs between the two observations, or undefined if it does not. */
export function difference(query: CorpusQuery, before: Observation, after: Observation): How | undefined {
  if (after.error !== undefined) return 'error';
  const isWrite = before.affected !== undefined;
  if (before.affected !== after.affected || !sameRows(query, before.rows, after.rows)) {
    return isWrite ? 'effect' : 'rows';
  }
  return after.warnings.some((code) => !before.warnings.includes(code)) ? 'warning' : undefined;
}

/** Additional columns are tolerated, and so is a different row order without ORDER BY. */
function sameRows(query: CorpusQuery, before: Rows | undefined, after: Rows | undefined): boolean {
  if (before === undefined || after === undefined) return true;
  const columns = Object.keys(before[0] ?? {});
  const texts = (rows: Rows): string[] => {
    const all = rows.map((row) =>
      JSON.stringify(columns.map((name) => row[name] ?? (name in row ? null : undefined))),
    );
    return /\bORDER BY\b/i.test(query.check ?? query.sql) ? all : all.toSorted();
  };
  return JSON.stringify(texts(before)) === JSON.stringify(texts(after));
}
