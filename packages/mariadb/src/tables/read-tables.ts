/** Reads the engine and the key of each table from a server. */
import { hexText } from '../sql/quote.ts';
import type { TableFacts } from './table-safety.ts';

/**
 * Returns a query for `name`, `engine` and `hasKey`. It selects only what the server reads from the definition files,
 * because opening a MEMORY table for its statistics could write a TRUNCATE to the binary log.
 */
export function tablesQuery(database: string): string {
  const schema = `TABLE_SCHEMA = ${hexText(database)}`;
  const keyed = `SELECT BINARY TABLE_NAME FROM information_schema.COLUMNS WHERE ${schema} AND COLUMN_KEY = 'PRI'`;
  return (
    `SELECT TABLE_NAME AS name, ENGINE AS engine, BINARY TABLE_NAME IN (${keyed}) AS hasKey ` +
    `FROM information_schema.TABLES WHERE ${schema} AND TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED') ` +
    'AND ENGINE IS NOT NULL'
  );
}

/** Like `tablesQuery` for several databases, of which the first is the main one. The rows of the others also have `other`. */
export function allTablesQuery(databases: readonly string[]): string {
  return databases
    .map(
      (database, index) =>
        `SELECT found.*, ${index === 0 ? 'NULL' : hexText(database)} AS other FROM (${tablesQuery(database)}) found`,
    )
    .join('\nUNION ALL ');
}

/** Converts the query's rows to tables, sorted by name. */
export function tablesIn(rows: readonly Readonly<Record<string, unknown>>[]): TableFacts[] {
  return rows
    .map(({ name, engine, hasKey, other }) => ({
      name: String(name),
      ...(typeof other === 'string' && { database: other }),
      engine: String(engine),
      hasKey: Number(hasKey) === 1,
    }))
    .toSorted((a, b) => (a.name < b.name ? -1 : 1));
}
