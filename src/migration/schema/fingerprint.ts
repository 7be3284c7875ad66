/**
 * Reads a database's schema and hashes it. The schema covers tables, sequences, views, routines, triggers and events,
 * as the server prints them. Equal fingerprints mean the same schema, even on different servers and at different times.
 *
 * It excludes rows, privileges, other databases, the migrator's own tables and a previous tool's history, the host part
 * of the migrator's account, and whatever the server changes by itself (counters, times, automatic partitions, expiring
 * events).
 */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import { sha256 } from '../../base/digest.ts';
import { readMigrators, userOf } from '../journal/migrators.ts';
import { stableDefinition } from './stable-definition.ts';
import { ownTables, quoted } from '../own-tables.ts';
import { isForeignHistory } from '../adopt/history-layout.ts';

/** Maps each object, such as `table member`, to its multi-line definition. */
export type Schema = ReadonlyMap<string, string>;

/** Each row of these queries is one object. `object` names it, and the other columns define it. */
const viewQuery = `SELECT CONCAT('view ', TABLE_NAME) AS object, VIEW_DEFINITION, CHECK_OPTION, DEFINER, SECURITY_TYPE,
     ALGORITHM, CHARACTER_SET_CLIENT, COLLATION_CONNECTION FROM information_schema.VIEWS WHERE TABLE_SCHEMA = ?`;
const triggerQuery = `SELECT CONCAT('trigger ', TRIGGER_NAME) AS object, EVENT_MANIPULATION, EVENT_OBJECT_TABLE, ACTION_ORDER,
     ACTION_STATEMENT, ACTION_TIMING, SQL_MODE, DEFINER, CHARACTER_SET_CLIENT, COLLATION_CONNECTION,
     DATABASE_COLLATION FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = ?`;
const routineQueries = [
  `SELECT CONCAT(LOWER(ROUTINE_TYPE), ' ', ROUTINE_NAME) AS object, DTD_IDENTIFIER, ROUTINE_DEFINITION,
     IS_DETERMINISTIC, SQL_DATA_ACCESS, SECURITY_TYPE, SQL_MODE, ROUTINE_COMMENT, DEFINER, CHARACTER_SET_CLIENT,
     COLLATION_CONNECTION, DATABASE_COLLATION FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = ?`,
  `SELECT CONCAT('parameter ', ORDINAL_POSITION, ' of ', LOWER(ROUTINE_TYPE), ' ', SPECIFIC_NAME) AS object,
     PARAMETER_MODE, PARAMETER_NAME, DTD_IDENTIFIER FROM information_schema.PARAMETERS WHERE SPECIFIC_SCHEMA = ?`,
];
const objectQueries = [
  viewQuery,
  ...routineQueries,
  triggerQuery,
  // The server drops or disables an event when it expires, so those changes are left out.
  `SELECT CONCAT('event ', EVENT_NAME) AS object, DEFINER, TIME_ZONE, EVENT_DEFINITION, EVENT_TYPE, INTERVAL_VALUE,
     INTERVAL_FIELD, SQL_MODE, IF(EVENT_TYPE = 'ONE TIME' OR ENDS IS NOT NULL, NULL, STATUS) AS STATUS, ON_COMPLETION,
     EVENT_COMMENT, CHARACTER_SET_CLIENT, COLLATION_CONNECTION, DATABASE_COLLATION FROM information_schema.EVENTS
   WHERE EVENT_SCHEMA = ? AND (ON_COMPLETION = 'PRESERVE' OR (EVENT_TYPE <> 'ONE TIME' AND ENDS IS NULL))`,
  `SELECT 'database' AS object, DEFAULT_CHARACTER_SET_NAME, DEFAULT_COLLATION_NAME
     FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = ?`,
];

/** Replaces the definer of objects that were created by this account or by an earlier migrator of the database. */
const ownAccount = '(the migrator)';

/** Returns the hex SHA-256 of the database's schema, as far as the connection's account may see it. */
export async function schemaFingerprint(connection: Connection, database: string): Promise<string> {
  return fingerprintOf(await readSchema(connection, database));
}

/** Returns the hex SHA-256 of a schema. Pure. */
export function fingerprintOf(schema: Schema): string {
  const objects = [...schema].toSorted(([a], [b]) => (a < b ? -1 : 1));
  return sha256(JSON.stringify(objects));
}

/**
 * Reads the schema of `database`. It needs few round trips if the connection allows multiple statements.
 * @param migrators the accounts that have migrated it; on a shadow, those of the live database (see migrators.ts)
 */
export async function readSchema(
  connection: Connection,
  database: string,
  migrators?: readonly string[],
): Promise<Schema> {
  const schema = new Map<string, string>();
  const place = { database, migrators: migrators ?? (await readMigrators(connection, database)) };
  await readObjects(
    connection,
    schema,
    objectQueries.map((sql) => ({ sql, values: [database] })),
    { ...place, found: await tables(connection, database) },
  );
  return schema;
}

/** The schema objects that may have changed. */
export interface TouchedObjects {
  /** The names of tables, sequences and views, including dropped ones. */
  readonly names: readonly string[];
  /** The names that are now tables or sequences. */
  readonly tables: readonly string[];
  /** The names that are now views. */
  readonly views: readonly string[];
  /** The names that have triggers. */
  readonly triggered: readonly string[];
  readonly routines: boolean;
}

/**
 * Returns the same as `readSchema`, provided that only `touched` has changed since `known` was read. The connection
 * must allow multiple statements.
 */
export async function readTouched(
  connection: Connection,
  database: string,
  { known, touched, migrators }: { known: Schema; touched: TouchedObjects; migrators: readonly string[] },
): Promise<Schema> {
  const schema = new Map([...known].filter(([object, text]) => !isTouched(object, text, touched)));
  const names = new Set([...touched.tables, ...referrers(schema, touched.names)]);
  const found = [...names].map((name): Table => ({ name, kind: 'TABLE' })).filter(isApplications);
  await readObjects(
    connection,
    schema,
    [
      ...touched.views.map((name) => ({ sql: `${viewQuery} AND TABLE_NAME = ?`, values: [database, name] })),
      ...touched.triggered.map((name) => ({
        sql: `${triggerQuery} AND EVENT_OBJECT_TABLE = ?`,
        values: [database, name],
      })),
      ...(touched.routines ? routineQueries.map((sql) => ({ sql, values: [database] })) : []),
    ],
    { database, migrators, found },
  );
  const sequences = found.filter(({ name }) => isSequence(schema.get(`table ${name}`) ?? ''));
  for (const { name } of sequences) schema.delete(`table ${name}`);
  const shown = sequences.map(({ name }): Table => ({ name, kind: 'SEQUENCE' }));
  await readObjects(connection, schema, [], { database, migrators, found: shown });
  return schema;
}

function isApplications({ name }: Table): boolean {
  return !ownTables.includes(name);
}

/** Recognizes a sequence in the output of SHOW CREATE TABLE. */
function isSequence(definition: string): boolean {
  return /\n\).* SEQUENCE=1\b/.test(definition);
}

/** Returns the tables with foreign keys to one of `tables`, since a rename changes their definitions too. */
function referrers(known: Schema, tables: readonly string[]): string[] {
  const references = tables.map((name) => `REFERENCES ${quoted(name)}`);
  return [...known].flatMap(([object, text]) =>
    object.startsWith('table ') && references.some((reference) => text.includes(reference))
      ? [object.slice('table '.length)]
      : [],
  );
}

function isTouched(object: string, text: string, { names, routines }: TouchedObjects): boolean {
  const kind = object.slice(0, object.indexOf(' '));
  switch (kind) {
    case 'table':
    case 'sequence':
    case 'view':
      return names.includes(object.slice(kind.length + 1));
    case 'trigger':
      return names.some((name) => text.split('\n').includes(`EVENT_OBJECT_TABLE: ${name}`));
    case 'procedure':
    case 'function':
    case 'parameter':
      return routines;
    default:
      return false;
  }
}

/** Adds the queries' results, and the tables and sequences in `found`, to `schema`. */
async function readObjects(
  connection: Connection,
  schema: Map<string, string>,
  queries: readonly Query[],
  { database, migrators, found }: { database: string; migrators: readonly string[]; found: readonly Table[] },
): Promise<void> {
  const shown = found.map(({ name, kind }) => ({
    sql: `SHOW CREATE ${kind} ${quoted(database)}.${quoted(name)}`,
  }));
  const sent = queries.length === 0 ? [] : [currentUserQuery, ...queries];
  const results = await runQueries(connection, [...sent, ...shown]);
  const own = new Set([...migrators, userOf(String(results[0]?.[0]?.['own']))]);
  for (const rows of results.slice(1, sent.length))
    for (const { object, ...columns } of rows) schema.set(String(object), definitionOf(columns, own));
  for (const [index, { name, kind }] of found.entries()) {
    const definition = String(results[sent.length + index]?.[0]?.['Create Table']);
    if (isForeignHistory(definition)) continue;
    schema.set(`${kind.toLowerCase()} ${name}`, stableDefinition(definition));
  }
}

const currentUserQuery = { sql: 'SELECT CURRENT_USER() AS own' };

type Rows = readonly Readonly<Record<string, unknown>>[];

interface Query {
  readonly sql: string;
  readonly values?: string[];
}

/** Runs the queries and returns their results in order. */
async function runQueries(connection: Connection, queries: readonly Query[]): Promise<Rows[]> {
  if (connection.config.multipleStatements === true && queries.length > 1) {
    const sql = queries.map((query) => query.sql).join(';\n');
    const values = queries.flatMap((query) => query.values ?? []);
    const [sets] = await connection.query<RowDataPacket[][]>(sql, values);
    return sets;
  }
  const results: Rows[] = [];
  for (const { sql, values } of queries) {
    const [rows] = await connection.query<RowDataPacket[]>(sql, values ?? []);
    results.push(rows);
  }
  return results;
}

interface Table {
  readonly name: string;
  readonly kind: 'TABLE' | 'SEQUENCE';
}

async function tables(connection: Connection, database: string): Promise<Table[]> {
  const [rows] = await connection.query<RowDataPacket[]>(
    `SELECT TABLE_NAME AS name, TABLE_TYPE AS type FROM information_schema.TABLES
     WHERE TABLE_SCHEMA = ? AND TABLE_TYPE NOT LIKE '%VIEW' AND TABLE_NAME NOT IN (?) ORDER BY TABLE_NAME`,
    [database, ownTables],
  );
  return rows.map((row) => ({
    name: String(row['name']),
    kind: row['type'] === 'SEQUENCE' ? 'SEQUENCE' : 'TABLE',
  }));
}

function definitionOf(columns: Readonly<Record<string, unknown>>, own: ReadonlySet<string>): string {
  const lines = Object.entries(columns)
    .filter(([, value]) => value !== null)
    .map(([name, value]) => {
      const text = String(value);
      return `${name}: ${name === 'DEFINER' && own.has(userOf(text)) ? ownAccount : text}`;
    });
  return lines.join('\n');
}
