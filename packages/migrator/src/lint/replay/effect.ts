/**
 * Computes a write's effect by comparing all rows before and after it. Rows are read through the table and column names
 * that the running version knows, whatever those names refer to now. Pure.
 */

/** A row with every value in the server's text form. */
export type TextRow = Readonly<Record<string, string | null>>;

/** A table as the running version knows it. */
export interface KnownTable {
  readonly name: string;
  readonly columns: readonly string[];
  /** The primary key's columns. It is empty if there is none. */
  readonly key: readonly string[];
}

/** The rows of each table, in the order of the tables. */
export type TableRows = readonly (readonly TextRow[])[];

export interface RowChange {
  readonly table: string;
  readonly action: 'insert' | 'update' | 'delete';
  readonly key: TextRow;
  /** All values of an inserted row, or the changed values of an updated one. */
  readonly cells: TextRow;
}

export type WriteEffect = readonly RowChange[];

/** Returns the row changes between `before` and `after`. */
export function effectOf(tables: readonly KnownTable[], before: TableRows, after: TableRows): WriteEffect {
  return tables.flatMap((table, index) => tableEffect(table, before[index] ?? [], after[index] ?? []));
}

function tableEffect(table: KnownTable, before: readonly TextRow[], after: readonly TextRow[]): RowChange[] {
  const old = byKey(table, before);
  const present = byKey(table, after);
  const changes: RowChange[] = [];
  for (const [id, row] of present) {
    const was = old.get(id);
    const cells = Object.entries(row).filter(([column, value]) => was?.[column] !== value);
    if (cells.length === 0 && was) continue;
    const action = was ? 'update' : 'insert';
    changes.push({ table: table.name, action, key: keyOf(table, row), cells: Object.fromEntries(cells) });
  }
  for (const [id, row] of old) {
    if (present.has(id)) continue;
    // Without a primary key, the whole row identifies it.
    const cells = table.key.length === 0 ? row : {};
    changes.push({ table: table.name, action: 'delete', key: keyOf(table, row), cells });
  }
  return changes;
}

function keyOf({ key }: KnownTable, row: TextRow): TextRow {
  return Object.fromEntries(key.map((column) => [column, row[column] ?? null]));
}

/** Indexes rows by their key. Duplicates get a running number. */
function byKey(table: KnownTable, rows: readonly TextRow[]): Map<string, TextRow> {
  const found = new Map<string, TextRow>();
  const counts = new Map<string, number>();
  for (const row of rows) {
    const id = JSON.stringify(table.key.length === 0 ? row : keyOf(table, row));
    const count = counts.get(id) ?? 0;
    counts.set(id, count + 1);
    found.set(`${id} ${count}`, row);
  }
  return found;
}

/** Serializes the changes in sorted order, leaving out the columns that do not count. */
export function comparableEffect(effect: WriteEffect, counts: (column: string) => boolean): string[] {
  const kept = (table: string, row: TextRow): TextRow =>
    Object.fromEntries(Object.entries(row).filter(([column]) => counts(`${table}.${column}`)));
  return effect
    .map(({ table, action, key, cells }) =>
      JSON.stringify([table, action, sorted(kept(table, key)), sorted(kept(table, cells))]),
    )
    .toSorted();
}

function sorted(row: TextRow): (readonly [string, string | null])[] {
  return Object.entries(row).toSorted(([a], [b]) => (a < b ? -1 : 1));
}

type Cells = readonly (readonly [column: string, value: string | null])[];
type Comparable = readonly [table: string, action: string, key: Cells, cells: Cells];

/** Describes the difference between two changes from `comparableEffect`: the earlier one and the current one. */
export function describeEffects(before: string | undefined, after: string | undefined): string {
  const [was, is] = [before, after].map((text) => JSON.parse(text ?? '[]') as Comparable) as [
    Comparable,
    Comparable,
  ];
  const isAlike = before !== undefined && after !== undefined && was[0] === is[0] && was[1] === is[1];
  if (!isAlike) return `writes ${after ?? 'nothing'} instead of ${before ?? 'nothing'}`;
  const old = valuesOf(was);
  const present = valuesOf(is);
  const columns = [...new Set([...old.keys(), ...present.keys()])];
  const changed = columns.filter((column) => old.get(column) !== present.get(column));
  const texts = changed.map(
    (column) => `${column} ${shown(present, column)} instead of ${shown(old, column)}`,
  );
  return `writes to ${is[0]}: ${texts.join(', ')}`;
}

type Values = ReadonlyMap<string, string | null>;

function valuesOf([, , key, cells]: Comparable): Values {
  return new Map([...key, ...cells]);
}

function shown(values: Values, column: string): string {
  return values.has(column) ? JSON.stringify(values.get(column)) : 'as it was';
}
