/** Decides from a table's columns and indexes how its rows are checksummed, and by which key they are cut into ranges. Pure. */
import { quotedName, type TableName } from '../sql/quote.ts';

export interface Column {
  readonly name: string;
  /** `DATA_TYPE` of information_schema. */
  readonly type: string;
  readonly charset: string | null;
  readonly isNullable: boolean;
  readonly role: 'stored' | 'virtual' | 'row start' | 'row end';
}

export interface UniqueIndex {
  readonly name: string;
  readonly parts: readonly {
    readonly column: string;
    readonly isWhole: boolean;
    readonly isDescending: boolean;
  }[];
}

export interface ListedTable extends TableName {
  /** A sequence is a table with one row. A versioned table is compared with its history. */
  readonly kind: 'table' | 'versioned' | 'sequence';
  readonly engine: string;
}

export interface ComparedTable extends ListedTable {
  /** The expression whose text is the same for two rows exactly if their values are, as far as CRC-32 can tell. */
  readonly row: string;
  /** Without an index, the table is one range. */
  readonly index: string | undefined;
  readonly key: readonly Column[];
}

const NUMBERS: ReadonlySet<string> = new Set([
  'tinyint',
  'smallint',
  'mediumint',
  'int',
  'bigint',
  'decimal',
  'year',
]);
const TIMES: ReadonlySet<string> = new Set(['date', 'time', 'datetime', 'timestamp']);
/** The index of any other type is in another order than its values' text, as for ENUM, or the text is not exact, as for FLOAT. */
const KEY_TYPES = new Set([
  ...NUMBERS,
  ...TIMES,
  'char',
  'varchar',
  'binary',
  'varbinary',
  'uuid',
  'inet4',
  'inet6',
]);
/** The end of a current row. MariaDB 11.5 has moved it to 2106. */
const END_OF_TIME = "TIMESTAMP'2038-01-19 03:14:07.999999'";
const HIDDEN_PERIOD = (['row start', 'row end'] as const).map((role): Column => ({
  name: role.replace(' ', '_'),
  type: 'timestamp',
  charset: null,
  isNullable: false,
  role,
}));

/** @param indexes the primary key comes first */
export function comparedTable(
  table: ListedTable,
  columns: readonly Column[],
  indexes: readonly UniqueIndex[],
): ComparedTable {
  const values = withPeriod(table, columns).filter(isCompared).map(valueOf);
  const keys = indexes.map((index) => ({ index: index.name, key: keyOf(index, columns) }));
  const { index, key = [] } = keys.find((one) => one.key.length > 0) ?? {};
  return { ...table, row: `CONCAT_WS(',', ${values.join(', ') || 0})`, index, key };
}

/** Adds the period of a system-versioned table, if the server does not list it. */
export function withPeriod({ kind }: ListedTable, columns: readonly Column[]): Column[] {
  const isHidden = kind === 'versioned' && !columns.some(({ role }) => role === 'row end');
  return [...columns, ...(isHidden ? HIDDEN_PERIOD : [])];
}

export function isNumber({ type }: Column): boolean {
  return NUMBERS.has(type);
}

/** A virtual column may call any function, and a period of type BIGINT holds each server's own transaction ids. */
function isCompared({ role, type }: Column): boolean {
  return role === 'stored' || (role !== 'virtual' && type === 'timestamp');
}

/** Every value becomes text without a comma that is never empty, and NULL becomes the empty text. */
function valueOf(column: Column): string {
  const value = textOf(column);
  return column.isNullable ? `IFNULL(${value}, '')` : value;
}

function textOf({ name, type, role }: Column): string {
  const column = quotedName(name);
  if (role === 'row end') return `LEAST(${column}, ${END_OF_TIME})`;
  if (NUMBERS.has(type) || TIMES.has(type)) return `CONCAT(${column})`;
  // FLOAT is printed with six digits, and DOUBLE(10, 2) with two decimals.
  if (type === 'float' || type === 'double') return `CONCAT(CAST(${column} AS DOUBLE))`;
  // Joining the values themselves would mix collations, and exceed max_allowed_packet for large ones.
  return `CRC32(${column})`;
}

/** Returns the index's leading columns that a range can be read by. */
function keyOf({ parts }: UniqueIndex, columns: readonly Column[]): Column[] {
  const key: Column[] = [];
  for (const { column: name, isWhole, isDescending } of parts) {
    const column = columns.find((one) => one.name === name);
    if (!isWhole || isDescending !== parts[0]?.isDescending || !isKeyColumn(column)) break;
    key.push(column);
  }
  return key;
}

function isKeyColumn(column: Column | undefined): column is Column {
  return column?.role === 'stored' && !column.isNullable && KEY_TYPES.has(column.type);
}
