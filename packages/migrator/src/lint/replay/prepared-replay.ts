/**
 * A recorded statement together with the preparation that precedes it in the same transaction. An INSERT may collide
 * with the shadow's rows whatever its values are, and a row to be deleted may be referenced. In those cases the
 * conflicting rows are deleted first.
 */

import { quotedName } from '@holdfast/mariadb/sql';
import { rowIsReferred, type ErrorSignature } from './error-signature.ts';
import type { KnownTable, TableRows } from './effect.ts';
import type { RecordedStatement } from '../recording.ts';
import { wordsOf } from '../schema-names.ts';

export interface PreparedReplay extends RecordedStatement {
  /** The tables that are emptied first. */
  readonly emptied?: readonly string[];
}

/** Returns the SQL that precedes the statement. */
export function preparationOf({ emptied = [], statement }: PreparedReplay): string[] {
  // Auto-increment values advance with every attempt, but rows with the id 1 exist.
  const lastId = /\blast_insert_id\b/i.test(statement) ? ['SET last_insert_id = 1'] : [];
  return [...emptied.map(emptying), ...lastId];
}

/** Empties a table. A missing table is ignored, since the statement itself will report it. */
function emptying(table: string): string {
  const empty = `SET STATEMENT foreign_key_checks = 0 FOR DELETE FROM ${quotedName(table)}`;
  return `BEGIN NOT ATOMIC DECLARE CONTINUE HANDLER FOR SQLEXCEPTION BEGIN END; ${empty}; END`;
}

/** Returns the rows that exist when the statement itself runs. Pure. */
export function rowsBefore(
  { emptied = [] }: PreparedReplay,
  { tables, rows }: { readonly tables: readonly KnownTable[]; readonly rows: TableRows },
): TableRows {
  return rows.map((present, index) => (emptied.includes(tables[index]?.name ?? '') ? [] : present));
}

/** Returns one variant for each table that the statement names, with that table emptied. Pure. */
export function withEmptiedTable(sent: RecordedStatement, tables: readonly KnownTable[]): PreparedReplay[] {
  const words = wordsOf(sent.statement);
  return tables.flatMap(({ name }) => (words.has(name.toLowerCase()) ? [{ ...sent, emptied: [name] }] : []));
}

/** Returns the variant that also empties the referencing table from the server's foreign key error. Pure. */
export function withoutReferrers(
  sent: PreparedReplay,
  { code, about }: ErrorSignature,
  tables: readonly KnownTable[],
): PreparedReplay | undefined {
  if (code !== rowIsReferred) return undefined;
  const { emptied = [] } = sent;
  // The error names the referencing table first.
  const named = about.split(' ').map((name) => name.replaceAll('`', ''));
  const table = named.find((name) => tables.some((one) => one.name === name));
  return table === undefined || emptied.includes(table)
    ? undefined
    : { ...sent, emptied: [...emptied, table] };
}
