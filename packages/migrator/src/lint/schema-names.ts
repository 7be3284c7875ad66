/** Lists the names that a schema exposes to applications, and finds those that a change removes. Pure. */

import { leadingTokens } from '@holdfast/mariadb/sql';
import type { Schema } from '../schema/fingerprint.ts';

/** The column definitions of a table or view, by lower-case name. */
type Columns = ReadonlyMap<string, string>;

interface Named {
  /** The server's name for the kind, such as `table` or `procedure`. */
  readonly kind: string;
  readonly name: string;
  readonly definition: string;
  readonly columns: Columns;
}

/** The objects by kind and name. Tables and views share one kind, since either can replace the other. */
export type SchemaNames = ReadonlyMap<string, Named>;

export interface RemovedName {
  readonly kind: string;
  /** The name of the table, view, sequence or routine. */
  readonly name: string;
  /** Set if only this column was removed. */
  readonly column?: string;
  /** The new name, if it appears to have been renamed. */
  readonly successor?: string;
}

const usedKinds = new Set(['table', 'view', 'sequence', 'procedure', 'function']);

export function schemaNames(schema: Schema): SchemaNames {
  const names = new Map<string, Named>();
  for (const [object, definition] of schema) {
    const [kind = '', name = ''] = /^(\w+) (.*)$/s.exec(object)?.slice(1) ?? [];
    if (!usedKinds.has(kind)) continue;
    const key = `${kind === 'view' ? 'table' : kind} ${name}`;
    names.set(key, { kind, name, definition, columns: columnsOf(kind, definition) });
  }
  return names;
}

/** A table definition has one line for each column. */
const tableColumn = /^ {2}`((?:[^`]|``)+)` (.*?),?$/gm;

function columnsOf(kind: string, definition: string): Columns {
  if (kind === 'view') return new Map(viewColumns(definition).map((name) => [name, '']));
  if (kind !== 'table') return new Map();
  return new Map(
    [...definition.matchAll(tableColumn)].map(([, name = '', text = '']) => [
      lowerCaseName(`\`${name}\``),
      text,
    ]),
  );
}

/** In the server's form of a view, each column name follows an AS, outside parentheses and before the first FROM. */
function viewColumns(definition: string): string[] {
  const names: string[] = [];
  let depth = 0;
  let last = '';
  for (const text of tokensOf(definition)) {
    if (text === '(') depth += 1;
    if (text === ')') depth -= 1;
    if (depth > 0) continue;
    if (text.toLowerCase() === 'from') return names;
    if (last === 'as' && text.startsWith('`')) names.push(lowerCaseName(text));
    last = text.toLowerCase();
  }
  return names;
}

function tokensOf(sql: string): string[] {
  return leadingTokens(sql, Infinity).map(({ text }) => text);
}

/** Unquotes a name and converts it to lower case. */
function lowerCaseName(text: string): string {
  return text.slice(1, -1).replaceAll('``', '`').toLowerCase();
}

/** Returns the names that exist `before` but not `after`. */
export function removedNames(before: SchemaNames, after: SchemaNames): RemovedName[] {
  return [...before].flatMap(([key, was]): RemovedName[] => {
    const { kind, name } = was;
    const is = after.get(key);
    if (!is) return [{ kind, name, ...successorOf(was, { before, after }) }];
    const gone = [...was.columns.keys()].filter((column) => !is.columns.has(column));
    return gone.map((column) => ({
      kind,
      name,
      column,
      ...columnSuccessor(column, was.columns, is.columns),
    }));
  });
}

/** Looks for a new table with the same definition under another name. */
function successorOf(
  { kind, name, definition }: Named,
  { before, after }: { readonly before: SchemaNames; readonly after: SchemaNames },
): { successor?: string } {
  const body = (text: string): string => text.slice(text.indexOf('\n'));
  const found = [...after].find(
    ([key, is]) => !before.has(key) && is.kind === kind && body(is.definition) === body(definition),
  );
  return found && kind === 'table' && found[1].name !== name ? { successor: found[1].name } : {};
}

function columnSuccessor(column: string, was: Columns, is: Columns): { successor?: string } {
  const definition = was.get(column);
  const found = [...is].find(([name, text]) => !was.has(name) && text === definition && text !== '');
  return found ? { successor: found[0] } : {};
}

export function describeGone({ kind, name, column, successor }: RemovedName): string {
  const what = column === undefined ? `the ${kind} ${name}` : `the column ${column} of ${name}`;
  return successor === undefined ? `${what} is gone` : `${what} is called ${successor} now`;
}

/** Returns a statement's names and keywords in lower case. */
export function wordsOf(sql: string): ReadonlySet<string> {
  const texts = tokensOf(sql).filter((text) => !/^['"]/.test(text));
  return new Set(texts.map((text) => (text.startsWith('`') ? lowerCaseName(text) : text.toLowerCase())));
}

/**
 * Returns whether a statement with these words uses the name. A column does not count if another table in the statement
 * has one of that name.
 */
export function isNamed(
  { name, column }: RemovedName,
  { words, present }: { readonly words: ReadonlySet<string>; readonly present: SchemaNames },
): boolean {
  if (!words.has(name.toLowerCase())) return false;
  if (column === undefined) return true;
  const isElsewhere = [...present.values()].some(
    (other) => words.has(other.name.toLowerCase()) && other.columns.has(column),
  );
  return words.has(column) && !isElsewhere;
}
