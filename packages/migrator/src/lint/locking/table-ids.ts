/** Tracks tables across a statement by InnoDB's table ids, even if they are renamed. */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import type { TableSize, TableSizes } from '../../schema/table-sizes.ts';

/** The id of each InnoDB table and partition, by its internal name. The id changes when the table is rewritten. */
export type TableIds = ReadonlyMap<string, string>;

export async function readTableIds(connection: Connection): Promise<TableIds> {
  const [rows] = await connection.query<RowDataPacket[]>(
    `SELECT SUBSTRING(NAME, INSTR(NAME, '/') + 1) AS name, TABLE_ID AS number
     FROM information_schema.INNODB_SYS_TABLES WHERE NAME LIKE CONCAT(DATABASE(), '/%')`,
  );
  return new Map(rows.map((row) => [String(row['name']), String(row['number'])]));
}

/** Converts InnoDB's internal name to the SQL table name. Pure. */
export function tableNameOf(name: string): string {
  return name
    .replace(/#P#.*$/i, '')
    .replaceAll(/@([0-9a-f]{4})/g, (_, code: string) => String.fromCharCode(Number.parseInt(code, 16)));
}

/** Returns the names of the existing tables that were rewritten. Pure. */
export function rewrittenTables(before: TableIds, after: TableIds): string[] {
  const names = [...after].filter(([name, number]) => before.has(name) && before.get(name) !== number);
  return [...new Set(names.map(([name]) => tableNameOf(name)))];
}

export interface TableIdChange {
  readonly before: TableIds;
  readonly after: TableIds;
  /** Whether a rewritten table keeps its rows. */
  readonly keepsRows: boolean;
}

/** Returns the sizes under the tables' names after a statement. Pure. */
export function followSizes(sizes: TableSizes, { before, after, keepsRows }: TableIdChange): TableSizes {
  const numbers = new Map([...before].map(([name, number]) => [number, name]));
  const gone = [...before.keys()].filter((name) => !after.has(name));
  const come = [...after].filter(([name, number]) => !before.has(name) && !numbers.has(number));
  const known = new Set([...before.keys()].map(tableNameOf));
  const formerName = (name: string, number: string): string | undefined => {
    const same = numbers.get(number);
    if (same !== undefined || !keepsRows) return same;
    // Partitions may have been added or dropped.
    if (known.has(tableNameOf(name))) return name;
    // One statement both renamed and rewrote the table.
    return come.length === 1 && gone.length === 1 ? gone[0] : undefined;
  };
  const followed = new Map<string, TableSize>();
  for (const [name, number] of after) {
    const former = formerName(name, number);
    const size = former === undefined ? undefined : sizes.get(tableNameOf(former));
    if (size) followed.set(tableNameOf(name), size);
  }
  // Tables of other engines keep their sizes.
  for (const [name, size] of sizes) if (!known.has(name) && !followed.has(name)) followed.set(name, size);
  return followed;
}
