/** Builds the SQL that reads a running database, and the SQL that recreates it. Pure. */
import {
  comparedTable,
  isNumber,
  withPeriod,
  type Column,
  type ComparedTable,
  type ListedTable,
} from '@holdfast/mariadb/compare';
import { quotedName } from '@holdfast/mariadb/sql';
import type { StoredObject } from '../stored-objects.ts';

export interface CopiedTable extends ComparedTable {
  readonly columns: readonly Column[];
}

/** Their text is not what is stored, so it must not be marked as binary. */
const AS_TEXT = /^(?:date|time|float|double|json|uuid|inet)/;

/** @param stored the columns that are not computed from others */
export function copiedTable(table: ListedTable, stored: readonly Column[]): CopiedTable {
  const columns = withPeriod(table, stored);
  const compared = comparedTable(
    table,
    columns.filter((column) => !isInexact(column)),
    [],
  );
  const floats = columns.filter(isInexact).map((column) => `IFNULL(CONCAT(${exactValue(column)}), '')`);
  return { ...compared, columns, row: `CONCAT_WS(',', ${[compared.row, ...floats].join(', ')})` };
}

export function selectRows({ name, kind, columns }: CopiedTable): string {
  return `SELECT ${columns.map(exactValue).join()} FROM ${quotedName(name)}${kind === 'versioned' ? ' FOR SYSTEM_TIME ALL' : ''}`;
}

export function insertHead({ name, columns }: CopiedTable): string {
  return `INSERT INTO ${quotedName(name)} (${columns.map((column) => quotedName(column.name)).join()}) VALUES `;
}

/** Returns a function that writes one row as a byte string. Text stays in its column's character set, so nothing is converted. */
export function rowWriter({ columns }: CopiedTable): (row: readonly (Buffer | null)[]) => string {
  const prefixes = columns.map((column) => (isNumber(column) || AS_TEXT.test(column.type) ? '' : '_binary'));
  const literal = (value: Buffer | null, at: number): string =>
    value === null ? 'NULL' : `${prefixes[at]}'${value.toString('latin1').replaceAll(/['\\]/g, '\\$&')}'`;
  return (row) => `(${row.map(literal).join()})`;
}

/** Puts each view after those that it selects from. The server prints a view's query in one form, whatever was written. */
export function inCreationOrder(objects: readonly StoredObject[]): StoredObject[] {
  const views = new Map(
    objects.filter(({ type }) => type === 'VIEW').map((view) => [quotedName(view.name), view]),
  );
  const seen = new Set<StoredObject>();
  const withSources = (object: StoredObject | undefined): StoredObject[] => {
    if (object === undefined || seen.has(object)) return [];
    seen.add(object);
    const sources =
      object.type === 'VIEW'
        ? [...object.sql.matchAll(/(?:from|join) \(*(?:(?:`[^`]*`)+\.)?((?:`[^`]*`)+)/g)]
        : [];
    return [...sources.flatMap(([, name = '']) => withSources(views.get(name))), object];
  };
  return objects.flatMap(withSources);
}

function isInexact({ type }: Column): boolean {
  return type === 'float' || type === 'double';
}

/** FLOAT is printed with only six digits, and MySQL 5.7 has no CAST to DOUBLE. */
function exactValue(column: Column): string {
  return quotedName(column.name) + (isInexact(column) ? ' + 0e0' : '');
}
