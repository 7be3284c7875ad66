/**
 * Describes what a recorded statement does, and compares that before and after a schema change. Additional columns are
 * tolerated, and so is a different row order without ORDER BY. Pure.
 */

import { comparableEffect, describeEffects, type WriteEffect, type TextRow } from './effect.ts';

/** How a client decodes a column's values. Values of different kinds are different to it. */
export type ValueKind = 'integer' | 'decimal' | 'float' | 'text' | 'binary' | 'date' | 'datetime' | 'time';

export interface ResultTable {
  /** The columns by name. If a name repeats, the last one wins, as in most clients. */
  readonly columns: ReadonlyMap<string, ValueKind>;
  readonly rows: readonly TextRow[];
}

export interface StatementSuccess {
  readonly kind: 'done';
  /** The codes of the warnings and notes. */
  readonly warnings: readonly number[];
  readonly results: readonly ResultTable[];
  /** For a write, the server's affected-row count. */
  readonly affected?: number;
  readonly effect: WriteEffect;
}

export interface StatementRejection {
  readonly kind: 'refused';
  /** The server's error number. */
  readonly code: number;
  readonly message: string;
}

export type StatementOutcome = StatementSuccess | StatementRejection;

/** One way in which a statement's behavior has changed. */
export interface BehaviorChange {
  readonly how: 'error' | 'rows' | 'effect' | 'warning';
  readonly code?: number;
  readonly detail: string;
  /** The statement only returns more rows, and all earlier ones are unchanged. */
  readonly isMore?: boolean;
  /** The row count is the same, but the order differs or a LIMIT selected other rows. */
  readonly isSameSize?: boolean;
}

/** The parts of a statement's outcome that cannot be compared, because they differ on every run. */
export interface UnstableParts {
  readonly columns: ReadonlySet<string>;
  readonly wholeResult: boolean;
  readonly wholeEffect: boolean;
}

/** Returns what differs between two runs of one statement on the same schema. */
export function instability(one: StatementSuccess, other: StatementSuccess): UnstableParts {
  const columns = new Set<string>();
  const sizes = ({ results }: StatementSuccess): string =>
    JSON.stringify(results.map(({ rows }) => rows.length));
  const wholeResult = sizes(one) !== sizes(other);
  if (!wholeResult) {
    for (const [index, { rows }] of one.results.entries())
      for (const [at, row] of rows.entries())
        addDifferent(columns, row, other.results[index]?.rows[at] ?? {});
  }
  const wholeEffect = one.effect.length !== other.effect.length;
  if (!wholeEffect) {
    for (const [index, change] of one.effect.entries()) {
      const again = other.effect[index];
      const named = ({ table, key, cells }: typeof change): TextRow => prefixed(table, { ...key, ...cells });
      if (again) addDifferent(columns, named(change), named(again));
    }
  }
  return { columns, wholeResult, wholeEffect };
}

function prefixed(table: string, row: TextRow): TextRow {
  return Object.fromEntries(Object.entries(row).map(([column, value]) => [`${table}.${column}`, value]));
}

function addDifferent(columns: Set<string>, one: TextRow, other: TextRow): void {
  for (const column of new Set([...Object.keys(one), ...Object.keys(other)]))
    if (one[column] !== other[column]) columns.add(column);
}

export interface ComparisonRules {
  /** Whether the statement has an ORDER BY. */
  readonly isOrdered: boolean;
  readonly unstable: UnstableParts;
  /** The tables, and columns as `table.column`, that can still be read. */
  readonly readable: ReadonlySet<string>;
}

/** Compares two observations. It returns either the error, or one difference for each aspect that changed. */
export function differences(
  compared: ComparisonRules,
  before: StatementSuccess,
  after: StatementOutcome,
): BehaviorChange[] {
  if (after.kind === 'refused') return [{ how: 'error', code: after.code, detail: after.message }];
  return [
    ...resultDifference(compared, before, after),
    ...effectDifference(compared, before, after),
    ...warningDifferences(before, after),
  ];
}

function resultDifference(
  compared: ComparisonRules,
  before: StatementSuccess,
  after: StatementSuccess,
): BehaviorChange[] {
  const found = before.results.flatMap((was, index): Omit<BehaviorChange, 'how'>[] => {
    const is = after.results[index];
    if (!is) return [{ detail: 'no longer returns rows' }];
    const columns = changedColumns(was, is);
    const rows = compared.unstable.wholeResult ? undefined : rowDifference(compared, columns, [was, is]);
    return [...[...columns.values()].map((detail) => ({ detail })), ...(rows ? [rows] : [])];
  });
  const [first] = found;
  if (!first) return [];
  return [
    {
      how: 'rows',
      detail: found.map(({ detail }) => detail).join('; '),
      isMore: found.every(({ isMore }) => isMore === true),
      isSameSize: found.every(({ isSameSize }) => isSameSize === true),
    },
  ];
}

/** Returns a description of each changed column, by name. */
function changedColumns(was: ResultTable, is: ResultTable): Map<string, string> {
  const changed = new Map<string, string>();
  for (const [name, kind] of was.columns) {
    const present = is.columns.get(name);
    if (present === undefined) changed.set(name, `the column ${name} is missing in its result`);
    else if (present !== kind)
      changed.set(name, `the column ${name} of its result is ${present} instead of ${kind}`);
  }
  return changed;
}

/** Compares the rows, using only the unchanged columns. */
function rowDifference(
  { isOrdered, unstable }: ComparisonRules,
  changed: ReadonlyMap<string, string>,
  [was, is]: readonly [ResultTable, ResultTable],
): Omit<BehaviorChange, 'how'> | undefined {
  const columns = [...was.columns.keys()].filter((name) => !unstable.columns.has(name) && !changed.has(name));
  const texts = ({ rows }: ResultTable): string[] => {
    const all = rows.map((row) => JSON.stringify(columns.map((name) => row[name] ?? null)));
    return isOrdered ? all : all.toSorted();
  };
  const old = texts(was);
  const present = texts(is);
  if (old.length === present.length && old.every((row, index) => row === present[index])) return undefined;
  return {
    detail: describeRows(old, present),
    isMore: present.length > old.length && isSubsequence(old, present),
    isSameSize: present.length === old.length,
  };
}

function describeRows(old: readonly string[], present: readonly string[]): string {
  if (old.length !== present.length) return `returns ${present.length} rows instead of ${old.length}`;
  const isSameSet = old.toSorted().join('\n') === present.toSorted().join('\n');
  if (isSameSet) return 'returns the rows in another order';
  const at = old.findIndex((row, index) => row !== present[index]);
  return `returns ${present[at] ?? ''} instead of ${old[at] ?? ''}`;
}

function isSubsequence(part: readonly string[], whole: readonly string[]): boolean {
  let found = 0;
  for (const text of whole) if (text === part[found]) found += 1;
  return found === part.length;
}

function effectDifference(
  { unstable, readable }: ComparisonRules,
  before: StatementSuccess,
  after: StatementSuccess,
): BehaviorChange[] {
  if (before.affected !== after.affected) {
    const detail = `changes ${after.affected ?? 0} rows instead of ${before.affected ?? 0}`;
    return [{ how: 'effect', detail }];
  }
  if (unstable.wholeEffect) return [];
  const counts = (column: string): boolean => readable.has(column) && !unstable.columns.has(column);
  const isReadable = ({ table }: WriteEffect[number]): boolean => readable.has(table);
  const was = comparableEffect(before.effect.filter(isReadable), counts);
  const is = comparableEffect(after.effect.filter(isReadable), counts);
  const at = [...was, ...is].find((text) => was.includes(text) !== is.includes(text));
  if (at === undefined && was.length === is.length) return [];
  const missing = was.find((text) => !is.includes(text));
  const further = is.find((text) => !was.includes(text));
  const isSameSize = before.effect.length === after.effect.length;
  return [{ how: 'effect', detail: describeEffects(missing, further), isSameSize }];
}

function warningDifferences(before: StatementSuccess, after: StatementSuccess): BehaviorChange[] {
  const further = new Set(after.warnings.filter((warning) => !before.warnings.includes(warning)));
  return [...further].map((code) => ({ how: 'warning', code, detail: `the server warns with ${code}` }));
}

/** Removes the result columns that the running version does not know. */
export function asKnown(known: StatementSuccess, observed: StatementSuccess): StatementSuccess {
  const results = observed.results.map(({ columns, rows }, index) => {
    const names = known.results[index]?.columns;
    return { columns: new Map([...columns].filter(([name]) => names?.has(name))), rows };
  });
  return { ...observed, results };
}
