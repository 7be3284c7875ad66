/**
 * Tracks a file's temporary tables, and how to recreate them when that is certain to give the same result: an empty
 * table, or one with literal rows. Rows selected from other tables may have changed. A table that cannot be recreated
 * must not go missing silently, because a permanent table of the same name may exist. Pure.
 */

import { leadingTokens } from '@holdfast/mariadb/sql';
import { leadingWords, readsSession } from '../sql/allowed-statement.ts';
import type { Statement } from '../files/migration-set.ts';

export interface TemporaryTable {
  /** The name as written, including quotes. */
  readonly name: string;
  /** The index of the statement that created it, renamed it, or made it impossible to recreate. */
  readonly since: number;
  /**
   * The statements that recreate it, if that is possible. The array is appended to in place, since there may be
   * thousands.
   */
  readonly remade?: Statement[];
  /** Its current name is unknown. */
  readonly isRenamed?: true;
}

/** The tables by unquoted lower-case name. */
export type TemporaryTables = Map<string, TemporaryTable>;

const makesTemporary = /^CREATE (?:OR REPLACE )?TEMPORARY (?:TABLE|SEQUENCE)\b/;
const mostWords = 8;
const identifier = /(?:`(?:[^`]|``)+`|"[^"]+"|[\w$\u0080-\uFFFF]+)/.source;
const tableName = new RegExp(`${identifier}(?:\\s*\\.\\s*${identifier})?`, 'y');
/** Keywords that fill a new table with rows, or with values that differ on the next run. */
const fillsItself =
  /\b(?:SELECT|LIKE|WITH|VALUES?|TIMESTAMP|CURRENT_\w+|NEXT|NEXTVAL)\b|\bDEFAULT \(* ?[A-Z]\w* \(/;
const writtenOut = /^(?:[(),.?+-]|\d+|NULL|TRUE|FALSE)$/;
/** Statements that may run a routine which fills tables. */
const runsOthers = /^\s*(?:BEGIN|CALL|EXECUTE|DO|SELECT(?![^]*\bFROM\b)[^]*\()/i;

/** Returns the temporary tables that exist after `statements`. */
export function temporaryTables(statements: readonly Statement[]): TemporaryTables {
  const tables: TemporaryTables = new Map();
  for (const statement of statements) followTables(tables, statement);
  return tables;
}

/** Updates `tables` after a statement. */
export function followTables(tables: TemporaryTables, statement: Statement): void {
  const { sql, index: since } = statement;
  const made = madeTable(sql);
  if (made === undefined) {
    for (const [key, table] of tables) follow(tables, { key, table }, statement);
    return;
  }
  const known = [...tables.keys()].some((other) => mentions(sql, other));
  const isSure = !known && isMadeAlike(statement);
  tables.set(bareName(made), { name: made, since, ...(isSure ? { remade: [statement] } : {}) });
}

function follow(
  tables: TemporaryTables,
  { key, table }: { readonly key: string; readonly table: TemporaryTable },
  statement: Statement,
): void {
  const { sql, index: since } = statement;
  const { name, remade } = table;
  const isNamed = mentions(sql, key);
  if (isNamed && dropsTables(sql)) tables.delete(key);
  else if (isNamed && renames(sql)) tables.set(key, { name, since, isRenamed: true });
  else if (remade && (isNamed ? mayChange(sql, key) : runsOthers.test(sql))) {
    if (isNamed && insertsWrittenOut(sql)) remade.push(statement);
    else tables.set(key, { name, since });
  }
}

/** Returns whether a statement may create, fill, read or drop the table, judging by its text. */
export function needsTable(sql: string, key: string, table: TemporaryTable): boolean {
  return table.isRenamed === true || /^(?:CALL|EXECUTE)$/.test(firstWord(sql)) || mentions(sql, key);
}

/** Returns the name of the temporary table that a statement creates, as written. */
export function madeTable(sql: string): string | undefined {
  const words = leadingWords(sql, mostWords);
  if (!makesTemporary.test(words.join(' '))) return undefined;
  const at = words.findIndex((word) => word === 'TABLE' || word === 'SEQUENCE') + 1;
  return nameAt(sql, words[at] === 'IF' ? at + 3 : at);
}

/** Returns whether it is a DROP TABLE, which drops a temporary table in preference to a permanent one. */
export function dropsTables(sql: string): boolean {
  return /^DROP (?:TEMPORARY )?TABLES?\b/.test(leadingWords(sql, 3).join(' '));
}

/** Returns the name in lower case, without its database or quotes. */
export function bareName(name: string): string {
  const [last = name] = new RegExp(`${identifier}$`).exec(name) ?? [];
  return last.replace(/^[`"]|[`"]$/g, '').toLowerCase();
}

function renames(sql: string): boolean {
  return /^(?:ALTER|RENAME)$/.test(firstWord(sql)) && /\bRENAME\b/i.test(sql);
}

function isMadeAlike({ sql, repeatable }: Statement): boolean {
  if (leadingWords(sql, mostWords).includes('SEQUENCE')) return false;
  if (repeatable) return !readsSession(sql);
  return !fillsItself.test(leadingWords(sql, Number.POSITIVE_INFINITY).join(' '));
}

/** Returns whether a statement that names the table may do more than read it. */
function mayChange(sql: string, key: string): boolean {
  const words = leadingWords(sql, mostWords);
  if (words[0] === 'SELECT' || words[0] === 'SET' || words[0] === 'PREPARE') return false;
  if (words[0] === 'CREATE') return words.includes('INDEX');
  if (words[0] !== 'INSERT' && words[0] !== 'REPLACE') return true;
  return bareName(filledTable(sql) ?? key) === key;
}

function filledTable(sql: string): string | undefined {
  const before = new Set(['INSERT', 'REPLACE', 'LOW_PRIORITY', 'DELAYED', 'HIGH_PRIORITY', 'IGNORE', 'INTO']);
  const at = leadingWords(sql, mostWords).findIndex((word) => !before.has(word));
  return nameAt(sql, at);
}

/** Returns whether it is INSERT INTO name (columns) VALUES (...) with only literals. */
function insertsWrittenOut(sql: string): boolean {
  const words = leadingWords(sql, Number.POSITIVE_INFINITY);
  const values = words.findIndex((word) => word === 'VALUES' || word === 'VALUE');
  const isPlain = words[0] === 'INSERT' && words[1] === 'INTO' && values !== -1;
  return isPlain && words.slice(values + 1).every((word) => writtenOut.test(word));
}

function nameAt(sql: string, index: number): string | undefined {
  const token = leadingTokens(sql, index + 1)[index];
  if (index < 0 || !token) return undefined;
  tableName.lastIndex = token.start;
  return tableName.exec(sql)?.[0];
}

function firstWord(sql: string): string {
  return leadingWords(sql, 1)[0] ?? '';
}

/** A match inside a string counts too, since a false positive is harmless. */
function mentions(sql: string, key: string): boolean {
  const name = key.replaceAll(/[^\w\u0080-\uFFFF]/g, String.raw`\$&`);
  return new RegExp(String.raw`(?<![\w$\u0080-\uFFFF])${name}(?![\w$\u0080-\uFFFF])`, 'i').test(sql);
}
