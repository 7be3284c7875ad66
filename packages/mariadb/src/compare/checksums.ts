/** Checksums ranges of rows inside the server, so memory does not grow with a table. The caller ensures that the servers are at the same position. */
import { qualifiedName, quotedName } from '../sql/quote.ts';
import type { ComparedTable } from './compared-table.ts';
import { rangeCondition, type Key, type KeyRange } from './key-range.ts';
import type { Queryable } from './read-objects.ts';

export interface Checksum {
  readonly rows: number;
  readonly sum: string;
}

/** Run this on each session first. It resets every variable that changes the text of a value or of a definition. */
export const COMPARING_SESSION =
  "SET NAMES utf8mb4, SESSION time_zone = '+00:00', sql_mode = '', sql_quote_show_create = 1, sql_select_limit = 18446744073709551615, " +
  'max_join_size = 18446744073709551615, max_statement_time = 0, system_versioning_asof = DEFAULT';

/** @param suffix such as `LOCK IN SHARE MODE` */
export async function checksumOf(
  session: Queryable,
  table: ComparedTable,
  range: KeyRange,
  suffix = '',
): Promise<Checksum> {
  // CRC-32 is linear, so values that two rows have swapped could cancel out. Hashing its decimal digits again prevents that.
  const sum = `CONCAT(IFNULL(SUM(CRC32(CRC32(${table.row}))), 0))`;
  const [row] = await session.rows(
    `SELECT COUNT(*) AS count, ${sum} AS sum ${rowsIn(table, range)} ${suffix}`,
  );
  return { rows: Number(row?.['count']), sum: String(row?.['sum']) };
}

export function isSameChecksum(one: Checksum, other: Checksum): boolean {
  return one.rows === other.rows && one.sum === other.sum;
}

/** Returns the start of `within` that has about so many rows. That is all of it if it has fewer, or if the table has no key. */
export async function firstRange(
  session: Queryable,
  table: ComparedTable,
  within: KeyRange,
  rows: number,
): Promise<KeyRange> {
  if (table.key.length === 0) return within;
  const names = table.key.map(({ name }) => quotedName(name));
  // The inner query skips rows without converting their keys.
  const last = `SELECT ${names.join(', ')} ${rowsIn(table, within)} ORDER BY ${names.join(', ')} LIMIT ${Math.max(1, Math.floor(rows)) - 1}, 1`;
  const hex = names.map((name) => `HEX(CONCAT(${name}))`).join(', ');
  const [row] = await session.rows(`SELECT CONCAT_WS(',', ${hex}) AS bound FROM (${last}) AS last`);
  const until: Key | undefined = row && String(row['bound']).split(',');
  return { after: within.after, until: until ?? within.until };
}

/** Yields ranges that together cover every possible key. `rows` is asked before each, so the caller can adapt their size. */
export async function* rangesOf(
  session: Queryable,
  table: ComparedTable,
  rows: () => number,
): AsyncGenerator<KeyRange, void> {
  let range: KeyRange = {};
  do {
    range = await firstRange(session, table, { after: range.until }, rows());
    yield range;
  } while (range.until !== undefined);
}

function rowsIn(table: ComparedTable, range: KeyRange): string {
  const history = table.kind === 'versioned' ? ' FOR SYSTEM_TIME ALL' : '';
  const index = table.index === undefined ? '' : ` FORCE INDEX (${quotedName(table.index)})`;
  return `FROM ${qualifiedName(table)}${history}${index} WHERE ${rangeCondition(table.key, range)}`;
}
