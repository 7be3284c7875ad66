/** Ranges of a table's key, as SQL and as text for users. Pure. */
import { OperationError } from '@holdfast/base';
import { quotedName } from '../sql/quote.ts';
import { isNumber, type Column } from './compared-table.ts';

/** The text of each key column in its own character set, as hexadecimal digits. */
export type Key = readonly string[];

/** The rows above `after` and up to `until`. A missing bound leaves that side open, so ranges also cover rows that only another server has. */
export interface KeyRange {
  readonly after?: Key | undefined;
  readonly until?: Key | undefined;
}

const READABLE_CHARSETS = /^(?:utf8|ascii|latin1)/;
const MOST_SHOWN = 80;

export function rangeCondition(columns: readonly Column[], { after, until }: KeyRange): string {
  const bounds = [after && bound(columns, after, ['>', '>']), until && bound(columns, until, ['<', '<='])];
  return bounds.filter((one) => one !== undefined).join(' AND ') || 'TRUE';
}

/** MariaDB does not use an index for `(a, b) > (1, 2)`. */
function bound(columns: readonly Column[], key: Key, [leading, last]: readonly [string, string]): string {
  const compare = (column: Column, at: number, operator: string): string =>
    `${quotedName(column.name)} ${operator} ${literal(column, key[at] ?? '')}`;
  const cases = columns.map((column, at) => {
    const equal = columns.slice(0, at).map((earlier, index) => compare(earlier, index, '='));
    return [...equal, compare(column, at, at === columns.length - 1 ? last : leading)].join(' AND ');
  });
  return `(${cases.join(' OR ')})`;
}

/** Keys travel between processes, so they are checked before they become SQL. */
function literal(column: Column, hex: string): string {
  const text = Buffer.from(hex, 'hex').toString('latin1');
  const charset = column.charset ?? (column.type.endsWith('binary') ? 'binary' : 'ascii');
  const isValid = isNumber(column) ? /^-?\d+(?:\.\d+)?$/.test(text) : /^\w+$/.test(charset);
  if (!isValid || !/^(?:[\da-f]{2})*$/i.test(hex))
    throw new OperationError(`${column.name} cannot have this key`);
  return isNumber(column) ? text : `_${charset} x'${hex}'`;
}

/** Returns, for example, `id above 1000 up to 2000`. */
export function describeRange(columns: readonly Column[], { after, until }: KeyRange): string {
  if (after === undefined && until === undefined) return 'the whole table';
  const tuple = (parts: readonly string[]): string =>
    parts.length === 1 ? parts.join('') : `(${parts.join(', ')})`;
  const shown = (key: Key): string => tuple(columns.map((column, at) => shownValue(column, key[at] ?? '')));
  const bounds = [after && `above ${shown(after)}`, until && `up to ${shown(until)}`];
  return [tuple(columns.map(({ name }) => name)), ...bounds].filter((one) => one !== undefined).join(' ');
}

function shownValue(column: Column, hex: string): string {
  const isReadable =
    column.charset === null ? !column.type.endsWith('binary') : READABLE_CHARSETS.test(column.charset);
  if (!isReadable) return `0x${hex.slice(0, MOST_SHOWN)}`;
  const text = Buffer.from(hex, 'hex').toString(column.charset === 'latin1' ? 'latin1' : 'utf8');
  return isNumber(column) ? text : JSON.stringify(text.slice(0, MOST_SHOWN));
}
