/** Reads a session's user variables with their types, and writes them as literals that have exactly those types. Pure. */
import { quotedName } from '@holdfast/mariadb/sql';
import type { FirstRow, Row } from '../protocol/packets.ts';
import type { Literals } from './system-variables.ts';

/** A session whose strings have more bytes cannot move. */
const MOST_BYTES = 3 * 1024 * 1024;
const GEOMETRY = 255;

const binary = (expression: string): string => `CAST(${expression} AS BINARY)`;

/** This table cuts long strings and lacks their collations, so `stringsSql` reads those. */
export const LIST_SQL = `SELECT ${binary('VARIABLE_NAME')}, ${binary('VARIABLE_TYPE')}, ${binary('CHARACTER_SET_NAME')},
  ${binary("IF(VARIABLE_TYPE = _latin1'VARCHAR', NULL, VARIABLE_VALUE)")} FROM information_schema.USER_VARIABLES`;

const NUMBERS: Readonly<Record<string, (value: string | null) => string>> = {
  INT: (value) => `CAST(${value} AS SIGNED)`,
  'INT UNSIGNED': (value) => `CAST(${value} AS UNSIGNED)`,
  // A literal keeps its scale, and a point or an exponent decides its type.
  DECIMAL: (value) => (value === null ? 'CAST(NULL AS DECIMAL)' : value.replace(/^-?\d+$/, '$&.')),
  DOUBLE: (value) => (value === null ? 'CAST(NULL AS DOUBLE)' : value.replace(/^[^e]+$/, '$&e0')),
};

/** A name is listed in the case in which it was first written, which does not matter. */
const nameOf = ([name]: Row): string =>
  `@${quotedName(name?.replaceAll(/[A-Z]/g, (letter) => letter.toLowerCase()) ?? '')}`;
const stringsIn = (list: readonly Row[]): Row[] =>
  list.filter(([, type]) => NUMBERS[type ?? ''] === undefined);

/** Returns the statement that gives the strings in one row, or no row if they are too long. Without strings there is none. */
export function stringsSql(list: readonly Row[]): string | undefined {
  const strings = stringsIn(list);
  if (strings.length === 0) return undefined;
  // The list takes a geometry for a binary string. Without a cast, its column's type tells.
  const valueOf = (row: Row): string => (row[2] === 'binary' ? nameOf(row) : binary(nameOf(row)));
  const columns = strings.map((row) => `${valueOf(row)} AS v, ${binary(`COLLATION(${nameOf(row)})`)} AS c`);
  const length = strings.map((row) => `IFNULL(OCTET_LENGTH(${nameOf(row)}), 0)`).join(' + ');
  return `SELECT ${columns.join(', ')} FROM DUAL WHERE ${length} <= ${MOST_BYTES}`;
}

/** @returns undefined if the strings were too long */
export function parseUserVariables(
  list: readonly Row[],
  { row: values, columns }: FirstRow,
): Literals | undefined {
  if (values.length !== columns.length) return undefined;
  const literals = new Map<string, string>();
  let at = 0;
  for (const row of list) {
    const [, type, , number = null] = row;
    const literal = NUMBERS[type ?? '']?.(number);
    literals.set(nameOf(row), literal ?? stringLiteral(row, values.slice(at, at + 2), columns[at]?.type));
    if (literal === undefined) at += 2;
  }
  return literals;
}

function stringLiteral(listed: Row, [value = null, collation]: Row, type: number | undefined): string {
  const [, , characterSet] = listed;
  const bytes = value === null ? undefined : Buffer.from(value, 'latin1');
  // A variable keeps its type when NULL is assigned to it.
  if (type === GEOMETRY && bytes === undefined) return `POINT(0, 0), ${nameOf(listed)} = NULL`;
  if (type === GEOMETRY) return `ST_GeomFromWKB(x'${bytes?.toString('hex', 4)}', ${bytes?.readUInt32LE()})`;
  const text = bytes
    ? `_${characterSet} x'${bytes.toString('hex')}'`
    : `CAST(NULL AS CHAR CHARACTER SET ${characterSet})`;
  return `${text} COLLATE ${quotedName(collation ?? '')}`;
}

export function assignSql(variables: Literals): string[] {
  const assignments = [...variables].map(([name, literal]) => `${name} = ${literal}`);
  return assignments.length === 0 ? [] : [`SET ${assignments.join(', ')}`];
}
