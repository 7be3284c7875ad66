/**
 * Runs recorded statements, each in a transaction that is rolled back, and records what they do. The connection must
 * allow multiple statements and have a frozen clock. It is left as it was.
 */

import type { Connection, FieldPacket, RowDataPacket } from 'mysql2/promise';
import { refusalNumber } from '@holdfast/mariadb';
import { reasonOf } from '../../connection/connect.ts';
import { effectOf, type KnownTable, type TextRow, type TableRows } from './effect.ts';
import { executeText } from './execute-text.ts';
import { asText, readRows, rowsText } from './known-tables.ts';
import type { StatementOutcome, ResultTable, ValueKind } from './outcome.ts';
import { preparationOf, rowsBefore, type PreparedReplay } from './prepared-replay.ts';

export interface ReplaySession {
  readonly connection: Connection;
  /** The tables in which writes are observed. */
  readonly tables: readonly KnownTable[];
  /** The rows before each statement. */
  readonly rows: TableRows;
}

/** Prepares a replay on the database's current contents. */
export async function beginReplay(
  connection: Connection,
  tables: readonly KnownTable[],
): Promise<ReplaySession> {
  return { connection, tables, rows: await readRows(connection, tables) };
}

/** Runs one statement. It rejects only if the connection is lost. */
export async function replay(session: ReplaySession, recorded: PreparedReplay): Promise<StatementOutcome> {
  const { connection, tables } = session;
  const first = ['START TRANSACTION', ...preparationOf(recorded)];
  const sql = [
    ...first,
    executeText(recorded.statement, recorded.parameters),
    'SHOW WARNINGS',
    'SELECT @@in_transaction AS open',
    ...tables.map(rowsText),
    'ROLLBACK',
  ].join(';\n');
  try {
    const [sets, fields] = await connection.query<RowDataPacket[][]>({ sql, typeCast: asText });
    const before = { tables, rows: rowsBefore(recorded, session) };
    return observationOf(before, {
      sets: sets.slice(first.length),
      fields: (fields as unknown as (FieldPacket[] | undefined)[]).slice(first.length),
    });
  } catch (error) {
    const code = refusalNumber(error);
    await connection.query('ROLLBACK');
    return { kind: 'refused', code, message: reasonOf(error) };
  }
}

/** A pseudo error number for a statement that ends its transaction, and so cannot be rolled back. */
export const endsTransaction = 0;
const commits = {
  kind: 'refused',
  code: endsTransaction,
  message: 'it ends its own transaction',
} as const;

/** The number of extra result sets besides the tables: the warnings, the transaction state and the ROLLBACK. */
const ownSets = 3;

function observationOf(
  { tables, rows }: Pick<ReplaySession, 'tables' | 'rows'>,
  {
    sets,
    fields,
  }: { readonly sets: readonly unknown[]; readonly fields: readonly (FieldPacket[] | undefined)[] },
): StatementOutcome {
  const behind = sets.length - tables.length - ownSets;
  const [warnings, transaction] = sets.slice(behind) as [TextRow[], TextRow[]];
  if (transaction[0]?.['open'] !== '1') return commits;
  const results: ResultTable[] = [];
  let affected: number | undefined;
  for (const [index, set] of sets.slice(0, behind).entries()) {
    if (Array.isArray(set)) results.push({ columns: columnsOf(fields[index] ?? []), rows: set as TextRow[] });
    else affected = (set as { affectedRows: number }).affectedRows;
  }
  const present = sets.slice(behind + 2, -1) as TextRow[][];
  return {
    kind: 'done',
    warnings: warnings.map((row) => Number(row['Code'])),
    results,
    ...(affected === undefined ? {} : { affected }),
    effect: effectOf(tables, rows, present),
  };
}

function columnsOf(fields: readonly FieldPacket[]): Map<string, ValueKind> {
  return new Map(fields.map((field) => [field.name, kindOf(field)]));
}

const binaryCharset = 63;

/** The value kinds by protocol type number: https://mariadb.com/kb/en/result-set-packets/#field-types */
const kinds = new Map<number, ValueKind>([
  ...[1, 2, 3, 8, 9, 13].map((type) => [type, 'integer'] as const),
  ...[0, 246].map((type) => [type, 'decimal'] as const),
  ...[4, 5].map((type) => [type, 'float'] as const),
  [10, 'date'],
  ...[7, 12].map((type) => [type, 'datetime'] as const),
  [11, 'time'],
]);

function kindOf({ columnType, type, ...field }: FieldPacket): ValueKind {
  const known = kinds.get(columnType ?? type ?? -1);
  if (known !== undefined) return known;
  return (field as { characterSet?: number }).characterSet === binaryCharset ? 'binary' : 'text';
}
