/**
 * Predicts which large table a DML statement locks. Until it commits, the application cannot write to the rows that it
 * has read, whether it changes or only copies them. EXPLAIN gives their number.
 */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import { leadingTokens } from '@holdfast/mariadb/sql';
import { isDataChange, leadingWords } from '../sql/allowed-statement.ts';
import { bareStatement } from '../sql/altered-table.ts';
import type { LargeTables } from './copy-guard.ts';
import type { MigrationFile, Statement } from '../files/migration-set.ts';
import type { ReportProgress } from '../progress.ts';
import { hasLarge, megabyte, type TableSize } from '../schema/table-sizes.ts';

export interface LockedRows extends TableSize {
  readonly table: string;
}

/** One row of EXPLAIN. */
export interface PlanLine {
  readonly select_type: string | null;
  readonly table: string | null;
  readonly type: string | null;
  readonly possible_keys: string | null;
  readonly rows: string | number | null;
  readonly Extra: string | null;
}

export interface PlanSource {
  readonly connection: Connection;
  /** The connection is to the live tables, and not to a shadow's nearly empty ones. */
  readonly isLive: boolean;
}

/**
 * Returns the locked rows if they count as large, and undefined if not. Returns `unknown` if the statement cannot be
 * explained or names no large table.
 */
export async function lockedRows(
  { connection, isLive }: PlanSource,
  sql: string,
  large: LargeTables,
): Promise<LockedRows | 'unknown' | undefined> {
  const text = explainable(sql);
  const named = text === undefined ? [] : largeTablesIn(text, large);
  if (text === undefined || named.length === 0) return 'unknown';
  try {
    const [plan] = await connection.query<RowDataPacket[]>(`EXPLAIN ${text}`);
    return mostLocked(plan as unknown as PlanLine[], { named, isLive, limit: limitOf(text), large });
  } catch {
    // An earlier statement may create the table or column, or a privilege is missing. The next query detects a lost
    // connection.
    return 'unknown';
  }
}

/** Returns the part of a statement that EXPLAIN accepts, or undefined if it changes no rows. Pure. */
export function explainable(sql: string): string | undefined {
  const bare = bareStatement(sql);
  if (isDataChange(bare)) return bare;
  if (!/^CREATE (?:OR REPLACE )?(?:TEMPORARY )?TABLE\b/.test(leadingWords(bare, 5).join(' ')))
    return undefined;
  const words = leadingTokens(bare, Infinity);
  const query = words.findIndex(({ text }) => text.toUpperCase() === 'SELECT');
  if (query === -1) return undefined;
  // The SELECT may be in parentheses.
  const before = words.slice(0, query).findLastIndex(({ text }) => text !== '(');
  return bare.slice(words[before + 1]?.start);
}

function largeTablesIn(sql: string, { sizes, fromBytes }: LargeTables): LockedRows[] {
  const words = new Set(leadingTokens(sql, Infinity).map(({ text }) => text.replaceAll(/[`"]/g, '')));
  return [...sizes]
    .filter(([name, { bytes }]) => bytes > fromBytes && words.has(name))
    .map(([table, size]) => ({ table, ...size }))
    .toSorted((a, b) => b.bytes - a.bytes);
}

function limitOf(sql: string): number {
  return Number(/\bLIMIT\s+(\d+)\s*$/i.exec(sql)?.[1] ?? Number.POSITIVE_INFINITY);
}

export interface PlanContext {
  /** The large tables that the statement names, the largest first. */
  readonly named: readonly LockedRows[];
  readonly isLive: boolean;
  /** The maximum number of rows that it changes. */
  readonly limit: number;
  readonly large: Pick<LargeTables, 'fromBytes'>;
}

/** Returns the largest part of a table that the plan reads, if that counts as large. Pure. */
export function mostLocked(
  plan: readonly PlanLine[],
  { named, isLive, limit, large }: PlanContext,
): LockedRows | undefined {
  const read = plan.flatMap((line) => {
    // An unknown name is an alias.
    const table = named.find(({ table }) => table === line.table) ?? named[0];
    if (!table || line.select_type === 'INSERT') return [];
    const whole = isWhole(line) ? table.rows : 0;
    const rows = Math.min(isLive ? Number(line.rows ?? 0) : whole, table.rows, limit);
    return [{ ...table, rows, bytes: (table.bytes * rows) / Math.max(1, table.rows) }];
  });
  const [most] = read.toSorted((a, b) => b.bytes - a.bytes);
  return most && most.bytes > large.fromBytes ? most : undefined;
}

/** Returns whether the plan reads all rows whatever the table's size, because no index is usable. */
function isWhole({ type, possible_keys: keys, Extra: extra }: PlanLine): boolean {
  return extra === 'Deleting all rows' || (keys === null && (type === 'ALL' || type === 'index'));
}

export function describeLocked({ table, rows, bytes }: LockedRows): string {
  return `about ${rows} rows of ${table}, ${Math.ceil(bytes / megabyte)} MB`;
}

interface WarningContext {
  readonly connection: Connection;
  readonly large: LargeTables;
  readonly progress: ReportProgress;
}

/** Warns before a statement that will block the application's writes, unless the file allows that. */
export async function warnOfLockedRows(
  { connection, large, progress }: WarningContext,
  { file, statement }: { readonly file: MigrationFile; readonly statement: Statement },
): Promise<void> {
  const isAllowed = statement.allowances.some(({ rule }) => rule === 'locks-rows');
  if (isAllowed || !hasLarge(large.sizes, large.fromBytes)) return;
  const locked = await lockedRows({ connection, isLive: true }, statement.sql, large);
  if (locked === undefined || locked === 'unknown') return;
  progress({
    kind: 'note',
    text:
      `${file.file}:${statement.line}: the application can't write to ${describeLocked(locked)}, until this statement is done: ` +
      'a file with "-- holdfast: backfill TABLE by KEY" processes them in chunks',
  });
}
