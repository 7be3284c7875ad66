/**
 * Reads a database's schema and hashes it. The schema covers tables, sequences, views, routines, triggers and events,
 * as the server prints them. Equal fingerprints mean the same schema, even on different servers and at different times.
 *
 * It excludes rows, privileges, other databases, the migrator's own tables and a previous tool's history, the host part
 * of the migrator's account, and whatever the server changes by itself (counters, times, automatic partitions, expiring
 * events).
 */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import { sha256 } from '@holdfast/base';
import { objectQueries, stableDefinition } from '@holdfast/mariadb/compare';
import { quotedName } from '@holdfast/mariadb/sql';
import { ownTables } from '@holdfast/mariadb/tables';
import { readMigrators, userOf } from '../journal/migrators.ts';
import { isForeignHistory } from '../adopt/history-layout.ts';
import { inPlainMode } from '../sql/plain-output.ts';

/** Maps each object, such as `table member`, to its multi-line definition. */
export type Schema = ReadonlyMap<string, string>;

/** The server disables an event when it expires, so that change is left out. */
const EVENT_STATUS = "IF(EVENT_TYPE = 'ONE TIME' OR ENDS IS NOT NULL, NULL, STATUS) AS STATUS";
const QUERIES = objectQueries(EVENT_STATUS);
const ALL_QUERIES = [QUERIES.views, ...QUERIES.routines, QUERIES.triggers, QUERIES.events, QUERIES.database];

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
    ALL_QUERIES.map((sql) => ({ sql, values: [database] })),
    { ...place, found: (await tables(connection, database)).found },
  );
  return schema;
}

/** The schema objects that may have changed. */
export type TouchedObjects =
  /** MariaDB 10.11 loads every routine to describe one, so they are all read again. */
  | { readonly kind: 'routines' }
  | {
      readonly kind: 'tables';
      /** The names of tables, sequences, views and triggers, including dropped ones, among others that name nothing. */
      readonly names: ReadonlySet<string>;
      readonly addsTrigger: boolean;
    };

/**
 * Returns the same as `readSchema`, provided that only `touched` has changed since `known` was read. The connection
 * must allow multiple statements.
 */
export async function readTouched(
  connection: Connection,
  database: string,
  { known, touched, migrators }: { known: Schema; touched: TouchedObjects; migrators: readonly string[] },
): Promise<Schema> {
  const schema = new Map(known);
  if (touched.kind === 'routines') {
    for (const object of known.keys())
      if (/^(?:procedure|function|parameter) /.test(object)) schema.delete(object);
    const queries = QUERIES.routines.map((sql) => ({ sql, values: [database] }));
    await readObjects(connection, schema, queries, { database, migrators, found: [] });
    return schema;
  }
  const names = withDependents(known, touched.names);
  const triggers = triggersOf(known).filter(({ table }) => names.has(table));
  for (const { object } of triggers) schema.delete(object);
  for (const name of names)
    for (const kind of ['table', 'sequence', 'view']) schema.delete(`${kind} ${name}`);
  const { found, views } = await tables(connection, database, [...names]);
  const triggered = touched.addsTrigger || triggers.length > 0 ? found : [];
  const queries = [
    ...views.map((name) => ({ sql: `${QUERIES.views} AND TABLE_NAME = ?`, values: [database, name] })),
    ...triggered.map(({ name }) => ({
      sql: `${QUERIES.triggers} AND EVENT_OBJECT_TABLE = ?`,
      values: [database, name],
    })),
  ];
  await readObjects(connection, schema, queries, { database, migrators, found });
  return schema;
}

/** Adds the tables of the named triggers, and those with foreign keys to a named table, which a rename changes too. */
function withDependents(known: Schema, names: ReadonlySet<string>): Set<string> {
  const all = new Set(names);
  for (const { object, table } of triggersOf(known))
    if (names.has(object.slice('trigger '.length).toLowerCase())) all.add(table);
  const references = [...names]
    .filter((name) => known.has(`table ${name}`))
    .map((name) => `REFERENCES ${quotedName(name)}`);
  for (const [object, text] of known)
    if (object.startsWith('table ') && references.some((reference) => text.includes(reference)))
      all.add(object.slice('table '.length));
  return all;
}

function triggersOf(schema: Schema): { readonly object: string; readonly table: string }[] {
  return [...schema.keys()]
    .filter((object) => object.startsWith('trigger '))
    .map((object) => ({
      object,
      table: /^EVENT_OBJECT_TABLE: (.*)$/m.exec(schema.get(object) ?? '')?.[1] ?? '',
    }));
}

/** Adds the queries' results, and the tables and sequences in `found`, to `schema`. */
async function readObjects(
  connection: Connection,
  schema: Map<string, string>,
  queries: readonly Query[],
  { database, migrators, found }: { database: string; migrators: readonly string[]; found: readonly Table[] },
): Promise<void> {
  const shown = found.map(({ name, kind }) => ({
    sql: inPlainMode(`SHOW CREATE ${kind} ${quotedName(database)}.${quotedName(name)}`),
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

/** Lists the application's tables and sequences, and its views. With `names`, it lists only those. */
async function tables(
  connection: Connection,
  database: string,
  names?: readonly string[],
): Promise<{ found: Table[]; views: string[] }> {
  // The names are sent as bytes, so they need no escaping, which would depend on sql_mode.
  const [rows] = await connection.query<RowDataPacket[]>(
    `SELECT TABLE_NAME AS name, TABLE_TYPE AS type FROM information_schema.TABLES
     WHERE TABLE_SCHEMA = ? AND TABLE_NAME NOT IN (?) ${names ? 'AND TABLE_NAME IN (?)' : ''} ORDER BY TABLE_NAME`,
    [database, ownTables, names?.map((name) => Buffer.from(name))],
  );
  const all = rows.map((row) => ({ name: String(row['name']), type: String(row['type']) }));
  return {
    found: all
      .filter(({ type }) => !type.endsWith('VIEW'))
      .map(({ name, type }) => ({ name, kind: type === 'SEQUENCE' ? 'SEQUENCE' : 'TABLE' })),
    views: all.filter(({ type }) => type.endsWith('VIEW')).map(({ name }) => name),
  };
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
