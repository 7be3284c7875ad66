/** Works out how a statement that sets sql_mode changes the quoting rules for later statements. Pure. */

import { usualEscapes, type Escapes } from '@holdfast/mariadb/sql';

/** Only this much of a statement is examined. Settings are short, and long statements are data. */
const mostCharacters = 2_000;
const setStatement = /^(?:\/\*M?!\d*\s*)?SET\b(?!\s+STATEMENT\b)/i;
const modeAssigned = /(?<!\bGLOBAL(?:\s+|\s*\.\s*))\bsql_mode`?\s*:?=\s*([^]*)/i;
/** ORACLE and similar modes are combinations that include ANSI_QUOTES. */
const ansiQuotes = /\b(?:ANSI_QUOTES|ANSI|ORACLE|MSSQL|DB2|MAXDB|POSTGRESQL)\b/i;

const ownMode = /@@\s*(?:(?:SESSION|LOCAL)\s*\.\s*)?sql_mode\b/gi;
const string = /'([^']*)'/.source;
/** These match calls without nested parentheses, so the innermost call is evaluated first. */
const replaced = new RegExp(`\\bREPLACE\\s*\\(([^()]*?),\\s*${string}\\s*,\\s*${string}\\s*\\)`, 'i');
const joined = /\b(?:CONCAT|CONCAT_WS|TRIM|UPPER|LOWER)\s*\(([^()]*)\)/i;

/**
 * Returns the escapes after `sql`, or undefined if it does not change them. A mode that is not a literal, as in `SET
 * sql_mode = @old`, is assumed to have the default escapes.
 * @param before the escapes before the statement
 */
export function escapesAfter(sql: string, before = usualEscapes): Escapes | undefined {
  const assigned = assignedMode(sql);
  if (assigned === undefined) return undefined;
  const mode = workedOut(assigned.replaceAll(ownMode, `'${modeOf(before)}'`));
  const single = !/\bNO_BACKSLASH_ESCAPES\b/i.test(mode);
  return single && !ansiQuotes.test(mode)
    ? usualEscapes
    : { single, double: single && !ansiQuotes.test(mode) };
}

/**
 * Returns whether a statement defines the meaning of a backslash on a server whose sql_mode includes `mode`. Merely
 * adding to the current mode does not.
 */
export function choosesEscapes(sql: string, mode: string): boolean {
  const assigned = assignedMode(sql);
  return assigned !== undefined && (assigned.search(ownMode) === -1 || assigned.toUpperCase().includes(mode));
}

function assignedMode(sql: string): string | undefined {
  return setStatement.test(sql) ? modeAssigned.exec(sql.slice(0, mostCharacters))?.[1] : undefined;
}

/** Returns an sql_mode that has these escapes. */
function modeOf({ single, double }: Escapes): string {
  if (!single) return 'NO_BACKSLASH_ESCAPES';
  return double ? '' : 'ANSI_QUOTES';
}

/** Evaluates the REPLACE and CONCAT calls in the text. */
function workedOut(text: string): string {
  const next = text
    .replace(replaced, (_, from: string, taken: string, put: string) =>
      taken === '' ? from : from.toUpperCase().replaceAll(taken.toUpperCase(), put),
    )
    .replace(joined, '$1');
  return next === text ? text : workedOut(next);
}
