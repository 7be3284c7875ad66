/**
 * Dumps a database's schema without rows, using SHOW CREATE, and loads it again. Objects that others may depend on come
 * first, and an object that fails because of a missing dependency is retried.
 */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import { errorNumber, refusalNumber } from '@holdfast/mariadb';
import { quotedName } from '@holdfast/mariadb/sql';
import { ownTables } from '@holdfast/mariadb/tables';
import { reasonOf } from '../connection/connect.ts';
import { privilegeToShow } from '../schema/hidden-objects.ts';
import { inPlainMode, PLAIN_MODE } from '../sql/plain-output.ts';

/** One object. `settings` are the session settings that are needed to create it. */
export interface DumpedObject {
  readonly name: string;
  /** Absent if the account may not see the definition. */
  readonly sql?: string;
  /** The privilege that is needed to see it. */
  readonly right: string;
  readonly settings: Readonly<Record<string, string>>;
}

interface Kind {
  /** The keyword for SHOW CREATE. */
  readonly kind: string;
  /** The query for the names of all objects of this kind in a database. */
  readonly names: string;
  /** The column of SHOW CREATE that has the statement. */
  readonly column: string;
}

const tablesOf = (type: string): string =>
  `SELECT TABLE_NAME AS name FROM information_schema.TABLES WHERE TABLE_SCHEMA = ? AND TABLE_TYPE ${type} ORDER BY 1`;
const routinesOf = (type: string): string =>
  `SELECT ROUTINE_NAME AS name FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = ? AND ROUTINE_TYPE = '${type}'`;

const kinds: readonly Kind[] = [
  { kind: 'SEQUENCE', names: tablesOf("= 'SEQUENCE'"), column: 'Create Table' },
  { kind: 'TABLE', names: tablesOf("NOT IN ('SEQUENCE', 'VIEW', 'SYSTEM VIEW')"), column: 'Create Table' },
  { kind: 'FUNCTION', names: routinesOf('FUNCTION'), column: 'Create Function' },
  { kind: 'PROCEDURE', names: routinesOf('PROCEDURE'), column: 'Create Procedure' },
  { kind: 'VIEW', names: tablesOf("= 'VIEW'"), column: 'Create View' },
  {
    kind: 'TRIGGER',
    names:
      'SELECT TRIGGER_NAME AS name FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = ? ORDER BY ACTION_ORDER',
    column: 'SQL Original Statement',
  },
  {
    kind: 'EVENT',
    names: 'SELECT EVENT_NAME AS name FROM information_schema.EVENTS WHERE EVENT_SCHEMA = ?',
    column: 'Create Event',
  },
];

const settingColumns = ['sql_mode', 'character_set_client', 'collation_connection', 'time_zone'] as const;

/** Reads every object of `database` that the account may see. */
export async function dumpSchema(connection: Connection, database: string): Promise<DumpedObject[]> {
  const dumped: DumpedObject[] = [];
  for (const { kind, names, column } of kinds) {
    const [found] = await connection.query<RowDataPacket[]>(names, [database]);
    for (const { name } of found as { name: string }[]) {
      if (ownTables.includes(name)) continue;
      const sql = `SHOW CREATE ${kind} ${quotedName(database)}.${quotedName(name)}`;
      const columns = await show(connection, inPlainMode(sql));
      const settings = settingColumns.flatMap((setting) => {
        const value = columns[setting];
        return typeof value === 'string' ? [[setting, value] as const] : [];
      });
      dumped.push({
        name: `${kind} ${name}`,
        ...(typeof columns[column] === 'string' ? { sql: columns[column] } : {}),
        right: privilegeToShow(kind, database),
        // A table or view has no mode of its own, and is created in the one that it was printed in.
        settings: { sql_mode: PLAIN_MODE, ...Object.fromEntries(settings) },
      });
    }
  }
  return dumped;
}

const deniedErrors = new Set([1044, 1142, 1227, 1305]);

/** Returns the result of SHOW CREATE, or an empty row if access is denied. */
async function show(connection: Connection, sql: string): Promise<Readonly<Record<string, unknown>>> {
  try {
    const [[row = {}]] = await connection.query<RowDataPacket[]>(sql);
    return row;
  } catch (error) {
    if (deniedErrors.has(errorNumber(error) ?? 0)) return {};
    throw error;
  }
}

/**
 * Creates the objects.
 * @returns a message for each one that could not be created
 */
export async function loadSchema(
  connection: Connection,
  objects: readonly DumpedObject[],
): Promise<string[]> {
  await connection.query('SET SESSION foreign_key_checks = 0, check_constraint_checks = 0');
  let waiting = objects;
  for (;;) {
    const failed: { readonly object: DumpedObject; readonly reason: string }[] = [];
    for (const object of waiting) {
      const reason = await load(connection, object);
      if (reason !== undefined) failed.push({ object, reason });
    }
    if (failed.length === 0 || failed.length === waiting.length)
      return failed.map(({ object, reason }) => `${object.name}: ${reason}`);
    waiting = failed.map(({ object }) => object);
  }
}

async function load(
  connection: Connection,
  { sql, right, settings }: DumpedObject,
): Promise<string | undefined> {
  if (sql === undefined) return `this account may not see how it is defined, which needs ${right}`;
  const names = Object.keys(settings);
  if (names.length > 0) {
    const assignments = names.map((name) => `SESSION ${name} = ?`).join(', ');
    await connection.query(`SET ${assignments}`, Object.values(settings));
  }
  try {
    await connection.query(sql);
    return undefined;
  } catch (error) {
    refusalNumber(error);
    return reasonOf(error);
  }
}
