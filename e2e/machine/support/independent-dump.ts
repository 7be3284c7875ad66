/**
 * Reads every definition and stored value of a schema. It shares no code with Holdfast's comparison, so tests can use it
 * to check that. `mariadb-dump` would round FLOAT values.
 */
import { escapeId } from 'mysql2';
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';

/** For each table, its definition and then its rows, sorted. */
export type Dump = Readonly<Record<string, readonly string[]>>;

export async function independentDump(url: string): Promise<Dump> {
  const connection = await createConnection(connectionOptions(url));
  try {
    await connection.query("SET time_zone = '+00:00', sql_mode = ''");
    const dump: Record<string, string[]> = {};
    for (const [name = '', type] of await texts(connection, 'SHOW FULL TABLES')) {
      const table = escapeId(name, true);
      const [[, created = ''] = []] = await texts(connection, `SHOW CREATE TABLE ${table}`);
      // The counter also moves for rows that were rolled back, which only their own server sees.
      const definition = created.replace(/ AUTO_INCREMENT=\d+/, '');
      dump[name] = [definition, ...(type === 'VIEW' ? [] : await rowsOf(connection, table, created))];
    }
    return dump;
  } finally {
    connection.destroy();
  }
}

/** Returns the tables that differ, or that only one dump has. */
export function differingTables(a: Dump, b: Dump): string[] {
  return Object.keys({ ...a, ...b }).filter((name) => JSON.stringify(a[name]) !== JSON.stringify(b[name]));
}

async function rowsOf(connection: Connection, table: string, created: string): Promise<string[]> {
  const columns = (await texts(connection, `SHOW COLUMNS FROM ${table}`))
    .filter((column) => !column.at(-1)?.includes('VIRTUAL'))
    .map(([name = '', type = '']) => {
      const column = escapeId(name, true);
      return type.startsWith('float') ? `CAST(${column} AS DOUBLE)` : column;
    });
  const isVersioned = created.includes('WITH SYSTEM VERSIONING');
  const period = created.includes('PERIOD FOR SYSTEM_TIME') ? '' : ', row_start, row_end';
  const source = isVersioned ? `${period} FROM ${table} FOR SYSTEM_TIME ALL` : ` FROM ${table}`;
  const rows = await texts(connection, `SELECT ${columns.join(', ')}${source}`, 'latin1');
  return rows.map((row) => JSON.stringify(row)).toSorted();
}

/** NULL is returned as undefined. In latin1, different bytes stay different. */
async function texts(
  connection: Connection,
  sql: string,
  encoding: BufferEncoding = 'utf8',
): Promise<(string | undefined)[][]> {
  const [rows] = await connection.query<RowDataPacket[][]>({
    sql,
    rowsAsArray: true,
    typeCast: (field) => field.buffer(),
  });
  return (rows as unknown as (Buffer | null)[][]).map((row) => row.map((value) => value?.toString(encoding)));
}
