/** Reads what there is to compare on a server: its schemas, their tables, and the digests of all definitions. */
import { sha256 } from '@holdfast/base';
import { hexText, qualifiedName } from '../sql/quote.ts';
import type { ServerRow } from '../server-session.ts';
import {
  comparedTable,
  type Column,
  type ComparedTable,
  type ListedTable,
  type UniqueIndex,
} from './compared-table.ts';
import { stableDefinition } from './stable-definition.ts';
import { objectQueries } from './object-queries.ts';

/** A session that has run `COMPARING_SESSION`. */
export interface Queryable {
  rows(sql: string): Promise<readonly ServerRow[]>;
}

const KINDS: Readonly<Record<string, ListedTable['kind']>> = {
  'BASE TABLE': 'table',
  'SYSTEM VERSIONED': 'versioned',
  SEQUENCE: 'sequence',
};
/** An event's status is left out, because only the primary has its events enabled. */
const QUERIES = objectQueries("CONCAT_WS(' ', EXECUTE_AT, STARTS, ENDS) AS TIMES");
const OBJECT_QUERIES = [
  QUERIES.database,
  QUERIES.views,
  QUERIES.triggers,
  ...QUERIES.routines,
  QUERIES.events,
];

/** Returns the tables and sequences, sorted by name. */
export async function listTables(session: Queryable, schema: string): Promise<ListedTable[]> {
  const rows = await session.rows(
    `SELECT TABLE_NAME AS name, TABLE_TYPE AS type, IFNULL(ENGINE, '') AS engine FROM information_schema.TABLES
     WHERE TABLE_SCHEMA = ${hexText(schema)} ORDER BY BINARY TABLE_NAME`,
  );
  return rows.flatMap(({ name, type, engine }) => {
    const kind = KINDS[String(type)];
    return kind === undefined ? [] : [{ schema, name: String(name), kind, engine: String(engine) }];
  });
}

export async function describeTable(session: Queryable, table: ListedTable): Promise<ComparedTable> {
  const columns = await readColumns(session, table);
  const parts = await session.rows(
    `SELECT INDEX_NAME, COLUMN_NAME, SUB_PART, COLLATION FROM information_schema.STATISTICS
     WHERE ${isTable(table)} AND NON_UNIQUE = 0 AND INDEX_TYPE = 'BTREE' AND IGNORED = 'NO'
     ORDER BY INDEX_NAME <> 'PRIMARY', INDEX_NAME, SEQ_IN_INDEX`,
  );
  return comparedTable(table, columns.map(columnOf), indexesOf(parts));
}

export function readColumns(session: Queryable, table: ListedTable): Promise<readonly ServerRow[]> {
  return session.rows(
    `SELECT COLUMN_NAME, DATA_TYPE, CHARACTER_SET_NAME, IS_NULLABLE, EXTRA, GENERATION_EXPRESSION
     FROM information_schema.COLUMNS WHERE ${isTable(table)} ORDER BY ORDINAL_POSITION`,
  );
}

function isTable({ schema, name }: ListedTable): string {
  return `TABLE_SCHEMA = ${hexText(schema)} AND TABLE_NAME = ${hexText(name)}`;
}

export function columnOf(row: ServerRow): Column {
  const period = /^ROW (?:START|END)$/.exec(String(row['GENERATION_EXPRESSION']))?.[0].toLowerCase();
  const charset = row['CHARACTER_SET_NAME'];
  return {
    name: String(row['COLUMN_NAME']),
    type: String(row['DATA_TYPE']),
    charset: typeof charset === 'string' ? charset : null,
    isNullable: row['IS_NULLABLE'] === 'YES',
    role:
      (period as Column['role'] | undefined) ??
      (String(row['EXTRA']).includes('VIRTUAL') ? 'virtual' : 'stored'),
  };
}

function indexesOf(rows: readonly ServerRow[]): UniqueIndex[] {
  return [...Map.groupBy(rows, (row) => String(row['INDEX_NAME']))].map(([name, parts]) => ({
    name,
    parts: parts.map((part) => ({
      column: String(part['COLUMN_NAME']),
      isWhole: part['SUB_PART'] === null,
      isDescending: part['COLLATION'] === 'D',
    })),
  }));
}

/** Returns the digest of a table's or a sequence's definition, without what the server changes by itself. */
export async function tableDefinition(session: Queryable, table: ListedTable): Promise<string> {
  const [row] = await session.rows(
    `SHOW CREATE ${table.kind === 'sequence' ? 'SEQUENCE' : 'TABLE'} ${qualifiedName(table)}`,
  );
  return sha256(stableDefinition(String(row?.['Create Table'])));
}

/** Maps each object of the schema that is not a table, such as `trigger audit` or `database`, to the digest of its definition. */
export async function objectDefinitions(session: Queryable, schema: string): Promise<Map<string, string>> {
  const digests = new Map<string, string>();
  for (const query of OBJECT_QUERIES)
    for (const { object, ...columns } of await session.rows(query.replace('?', hexText(schema))))
      digests.set(String(object), sha256(JSON.stringify(columns)));
  return digests;
}

/** Returns the objects that differ, or that only one side has. Pure. */
export function differingObjects(
  one: ReadonlyMap<string, string>,
  other: ReadonlyMap<string, string>,
): string[] {
  return [...new Set([...one.keys(), ...other.keys()])]
    .filter((name) => one.get(name) !== other.get(name))
    .toSorted();
}
