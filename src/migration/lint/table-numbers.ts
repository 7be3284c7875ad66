/** Which table is which before and after a statement, whatever it is called, by the storage engine's own numbers. */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import type { TableSize, TableSizes } from '../table-sizes.ts';

/** The number of each table of InnoDB and of each partition, by its name as the engine has it. It changes when the table is written anew. */
export type TableNumbers = ReadonlyMap<string, string>;

export async function readTableNumbers(connection: Connection): Promise<TableNumbers> {
  const [rows] = await connection.query<RowDataPacket[]>(
    `SELECT SUBSTRING(NAME, INSTR(NAME, '/') + 1) AS name, TABLE_ID AS number
     FROM information_schema.INNODB_SYS_TABLES WHERE NAME LIKE CONCAT(DATABASE(), '/%')`,
  );
  return new Map(rows.map((row) => [String(row['name']), String(row['number'])]));
}

/** The name of a table in SQL. Pure. */
export function tableNameOf(name: string): string {
  return name
    .replace(/#P#.*$/i, '')
    .replaceAll(/@([0-9a-f]{4})/g, (_, code: string) => String.fromCharCode(Number.parseInt(code, 16)));
}

/** Names of the tables that were there before and have been written anew. Pure. */
export function writtenAnew(before: TableNumbers, after: TableNumbers): string[] {
  const names = [...after].filter(([name, number]) => before.has(name) && before.get(name) !== number);
  return [...new Set(names.map(([name]) => tableNameOf(name)))];
}

export interface Followed {
  readonly before: TableNumbers;
  readonly after: TableNumbers;
  /** Whether a table that is written anew keeps its rows. */
  readonly keepsRows: boolean;
}

/** The sizes under the names after a statement. Pure. */
export function followSizes(sizes: TableSizes, { before, after, keepsRows }: Followed): TableSizes {
  const numbers = new Map([...before].map(([name, number]) => [number, name]));
  const gone = [...before.keys()].filter((name) => !after.has(name));
  const come = [...after].filter(([name, number]) => !before.has(name) && !numbers.has(number));
  const known = new Set([...before.keys()].map(tableNameOf));
  const formerName = (name: string, number: string): string | undefined => {
    const same = numbers.get(number);
    if (same !== undefined || !keepsRows) return same;
    // Partitions may have come or gone.
    if (known.has(tableNameOf(name))) return name;
    // Renamed and written anew by one statement.
    return come.length === 1 && gone.length === 1 ? gone[0] : undefined;
  };
  const followed = new Map<string, TableSize>();
  for (const [name, number] of after) {
    const former = formerName(name, number);
    const size = former === undefined ? undefined : sizes.get(tableNameOf(former));
    if (size) followed.set(tableNameOf(name), size);
  }
  // Of other engines.
  for (const [name, size] of sizes) if (!known.has(name) && !followed.has(name)) followed.set(name, size);
  return followed;
}
