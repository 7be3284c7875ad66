/**
 * Finds the tables that SQL text may modify. It does not query the server, because an account may not see what another
 * account's trigger writes to. When in doubt, a table is included. Pure.
 */

export interface ChangedTable {
  /** Absent if the text names no database, and empty if it builds the name dynamically. */
  readonly database?: string;
  /** This may also be a routine in another database, which may modify any table there. */
  readonly table: string;
}

const name = '(?:`(?:[^`]|``)+`|"[^"]+"|[\\w$\\u0080-\\uFFFF]+)';
const table = `(?:(?<database>${name})?(?<dot>\\s*\\.\\s*))?(?<table>${name})(?!\\s*\\.|[\\w$])`;
const modifiers = '(?:(?:LOW_PRIORITY|DELAYED|HIGH_PRIORITY|QUICK|IGNORE|INTO|TABLE|FROM)\\s+)*';

const strings = /'[^'\\]*(?:\\[^][^'\\]*)*'/g;
const comments = /--\s[^\n]*|#[^\n]*|\/\*(?!M?!)[^]*?\*\/|\/\*M?!\d*|\*\//g;
const filled = new RegExp(`\\b(?:INSERT|REPLACE|INTO|CALL)\\s+${modifiers}${table}`, 'gi');
/** Between these keywords, tables are listed and joined, and any of them may be the modified one. */
const changing = /(?<!\b(?:KEY|FOR|ON)\s+)\bUPDATE\s[^;]*?\bSET\b|\bDELETE\s[^;]*?(?:\bWHERE\b|;|$)/gi;
const listed = new RegExp(
  `(?:\\b(?:UPDATE|DELETE|FROM|JOIN|USING)\\s+${modifiers}|,\\s*)\\(*\\s*${table}`,
  'gi',
);
const calledElsewhere = new RegExp(`(?<database>${name})(?<dot>\\s*\\.\\s*)(?<table>${name})\\s*\\(`, 'gi');
/** A pre-check that is ten times faster, since the text may have megabytes. */
const mayCall = new RegExp(`\\.\\s*${name}\\s*\\(`);

/** @param before the file's earlier statements, which may have built the text that this one executes */
export function changedTables(sql: string, before: readonly string[] = []): ChangedTable[] {
  const text = sql.replaceAll(strings, "''").replaceAll(comments, ' ');
  const found = [
    ...text.matchAll(filled),
    ...(text.match(changing) ?? []).flatMap((part) => [...part.matchAll(listed)]),
    ...(mayCall.test(text) ? text.matchAll(calledElsewhere) : []),
  ];
  const executed = /\bEXECUTE\b/i.test(text) ? changedTables(textInStrings([...before, sql])) : [];
  return [...found.map(tableOf), ...executed];
}

/** Returns the tables after FROM and JOIN in a view's definition, which are modified through the view. */
export function viewedTables(query: string): ChangedTable[] {
  return [...query.matchAll(new RegExp(`\\b(?:FROM|JOIN)\\s*\\(*\\s*${table}`, 'gi'))].map(tableOf);
}

const defining = new RegExp(
  `^\\s*(?:CREATE|ALTER|DROP|RENAME)\\b[^;(]*?\\b(?:TABLES?|VIEW|SEQUENCE|PROCEDURE|FUNCTION|PACKAGE(?:\\s+BODY)?|TRIGGER|EVENT|ON)\\s+(?:IF\\s+(?:NOT\\s+)?EXISTS\\s+)?${table}`,
  'i',
);

/** Returns the first object that a statement creates, alters or drops, if any. */
export function definedObject(sql: string): ChangedTable | undefined {
  const found = defining.exec(sql.replaceAll(strings, "''").replaceAll(comments, ' '));
  return found ? tableOf(found) : undefined;
}

/** Concatenates all string literals, as the pieces of a dynamically built statement. */
function textInStrings(texts: readonly string[]): string {
  return texts
    .flatMap((sql) => sql.match(strings) ?? [])
    .map((string) => string.slice(1, -1))
    .join('');
}

function tableOf({ groups = {} }: Pick<RegExpMatchArray, 'groups'>): ChangedTable {
  const { database, dot, table: written = '' } = groups;
  return { ...(dot === undefined ? {} : { database: bare(database ?? '') }), table: bare(written) };
}

function bare(written: string): string {
  return /^[`"]/.test(written) ? written.slice(1, -1).replaceAll('``', '`') : written;
}
