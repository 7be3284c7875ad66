/**
 * Decides from its text whether a statement can store other values on each server that runs it. MariaDB replicates and
 * logs schema changes as text, and everything else as rows, so only an ALTER TABLE that computes values for existing
 * rows can. When in doubt, a statement counts as dependent. `e2e/machine/server-dependent/` checks the answers
 * against real servers. Pure.
 */
import { usualEscapes, type Escapes } from '../sql/lexer.ts';
import { leadingTokens, newestServer, oldestServer } from '../sql/tokens.ts';
import { dependentPart } from './deterministic-expression.ts';
import { flatText, grouped, nameOf, splitAtCommas, type Term } from './terms.ts';

export interface ServerDependence {
  /** The table as the statement names it, without quotes. */
  readonly table: { readonly schema?: string; readonly name: string };
  readonly cause: Cause;
  /** A clause that can follow "because", such as "the default of a new column calls UUID()". It quotes no values. */
  readonly reason: string;
}

export type Cause =
  | 'default'
  | 'generated'
  | 'auto-increment'
  | 'ignore'
  | 'versioning'
  | 'tablespace'
  | 'fraction'
  | 'setting';

/** What the text does not show. Without it, the answer holds for a replica and for a replay of the binary log. */
export interface Circumstances {
  /** The other servers are Galera members, which get less of the session than the binary log has. */
  readonly isGalera?: boolean;
  /** The table has a primary key, so all servers read its rows in the same order. */
  readonly hasKey?: boolean;
  /** The system variables that the session has changed, in lower case. */
  readonly changedSettings?: readonly string[];
}

type Why = Pick<ServerDependence, 'cause' | 'reason'>;

/** Settings that shape a table, each with the statements that it can affect. */
const unlogged: Readonly<Record<string, RegExp>> = {
  default_storage_engine: /^CREATE (?!.*\b(?:ENGINE|LIKE)\b)/,
  old_mode: /\bUTF8(?:_\w+)?\b/,
  innodb_strict_mode: /^/,
};

const clock = 'NOW|CURRENT_TIMESTAMP|LOCALTIME|LOCALTIMESTAMP|CURTIME|CURRENT_TIME|UTC_TIME|UTC_TIMESTAMP';
/** A new table has no rows, so there only a constant default of a TIMESTAMP is converted. */
const readsZone = new RegExp(
  `^ALTER .*\\b(?:MODIFY|CHANGE|TIMESTAMP|CURDATE|CURRENT_DATE|${clock})\\b|\\bTIMESTAMP [^,]*DEFAULT \\?`,
);

const onUpdate = /\bON UPDATE \w+(?: \( \d* ?\))?/;
const fineClock = new RegExp(
  `\\b(?:${clock}) \\( [1-6]|\\b(?:TIMESTAMP|DATETIME|TIME) \\( [1-6] .*\\b(?:${clock})\\b`,
);
/** Its NULLs become the current time. */
const fineTimestamp = /\bTIMESTAMP \( [1-6] .*\bNOT NULL\b/;

/** The text does not say which sql_mode it runs in, so each meaning of a backslash is tried. */
const allEscapes: readonly Escapes[] = [
  usualEscapes,
  { single: true, double: false },
  { single: false, double: false },
];

/**
 * Returns why the statement's result can depend on the server, or undefined if it cannot.
 * @example whyServerDependent('ALTER TABLE orders ADD token CHAR(36) DEFAULT UUID()')?.table // { name: 'orders' }
 */
export function whyServerDependent(
  sql: string,
  circumstances: Circumstances = {},
): ServerDependence | undefined {
  const servers = /\/\*M?!/.test(sql) ? [newestServer, oldestServer] : [newestServer];
  for (const escapes of sql.includes('\\') ? allEscapes : [usualEscapes]) {
    for (const server of servers) {
      const found = dependenceOf(termsOf(sql, server, escapes), circumstances);
      if (found) return found;
    }
  }
  return undefined;
}

function termsOf(sql: string, server: number, escapes: Escapes): readonly Term[] {
  const start = leadingTokens(sql, 4, server, escapes).map(({ text }) => text.toUpperCase());
  // Most statements end here, so megabytes of data are not split into tokens.
  if (!/^(?:ALTER|CREATE (?:OR REPLACE )?TABLE|SET STATEMENT) /.test(start.join(' '))) return [];
  return grouped(leadingTokens(sql, Number.POSITIVE_INFINITY, server, escapes));
}

function withoutPrefix(terms: readonly Term[]): readonly Term[] {
  const end = terms[0]?.key === 'SET' ? terms.findIndex(({ key }) => key === 'FOR') : -1;
  return end === -1 ? terms : withoutPrefix(terms.slice(end + 1));
}

const tableStatement =
  /^(?:ALTER (?:ONLINE |IGNORE )*|CREATE (?:OR REPLACE )?)TABLE(?: IF(?: NOT)? EXISTS)?(?= )/;

function dependenceOf(
  statement: readonly Term[],
  circumstances: Circumstances,
): ServerDependence | undefined {
  const { isGalera = false, hasKey, changedSettings = [] } = circumstances;
  const terms = withoutPrefix(statement);
  const [start] = tableStatement.exec(keysOf(terms.slice(0, 9))) ?? [];
  if (start === undefined) return undefined;
  const { table, rest } = takeTable(terms.slice(start.split(' ').length));
  if (start.includes('IGNORE') && hasKey !== true)
    return {
      table,
      cause: 'ignore',
      reason: 'ALTER IGNORE keeps whichever of two duplicate rows a server reads first',
    };
  const why = start.startsWith('ALTER') ? whyOfClauses(splitAtCommas(rest), circumstances) : undefined;
  if (why) return { table, ...why };
  const ignored = ignoredByMembers(statement.slice(0, -terms.length), isGalera);
  const setting = unsentSetting(terms, [...changedSettings, ...ignored], isGalera);
  return setting === undefined
    ? undefined
    : { table, cause: 'setting', reason: `the session's ${setting} is not sent with the statement` };
}

/** Galera members of MariaDB 11.8 can ignore the `old_mode` of a SET STATEMENT. */
function ignoredByMembers(prefix: readonly Term[], isGalera: boolean): string[] {
  return isGalera && prefix.some(({ key }) => key === 'OLD_MODE') ? ['old_mode'] : [];
}

function takeTable(terms: readonly Term[]): Pick<ServerDependence, 'table'> & { rest: readonly Term[] } {
  // `.name` is a table of the current database.
  if (terms[0]?.key === '.') return takeTable(terms.slice(1));
  const [first, dot, second] = terms;
  const isQualified = dot?.key === '.';
  const table = isQualified ? { schema: nameOf(first), name: nameOf(second) } : { name: nameOf(first) };
  const rest = terms.slice(isQualified ? 3 : 1);
  const waiting = { WAIT: 2, NOWAIT: 1 }[rest[0]?.key ?? ''];
  return { table, rest: rest.slice(waiting ?? 0) };
}

/** What can follow ADD besides a column. */
const notColumn =
  /^ADD (?:INDEX|KEY|UNIQUE|PRIMARY|FULLTEXT|SPATIAL|VECTOR (?:INDEX|KEY|\()|FOREIGN|CONSTRAINT|CHECK|PARTITION|PERIOD (?:IF|FOR)|SYSTEM VERSIONING)(?!\S)/;

function whyOfClauses(
  clauses: readonly (readonly Term[])[],
  { isGalera, hasKey }: Circumstances,
): Why | undefined {
  // A later clause can give a new column its default, so then every default counts.
  const addsColumn = clauses.some((clause) => clause[0]?.key === 'ADD' && !notColumn.test(keysOf(clause)));
  const definitions = clauses.flatMap(definitionsOf);
  const found = definitions
    .map(
      (terms) =>
        whyOfWords(keysOf(terms), hasKey === true) ??
        whyGenerated(terms) ??
        (addsColumn ? whyDefault(terms) : undefined),
    )
    .find((why) => why !== undefined);
  if (found || isGalera !== true || !definitions.some((terms) => storesFractions(terms, addsColumn)))
    return found;
  return {
    cause: 'fraction',
    reason: 'Galera sends the time of a statement without its fractions of a second',
  };
}

/** Splits `ADD (a INT, b INT)` into one clause for each column. */
function definitionsOf(clause: readonly Term[]): readonly (readonly Term[])[] {
  const [start] = /^ADD (?:COLUMN )?(?:IF NOT EXISTS )?\(/.exec(keysOf(clause)) ?? [];
  if (start === undefined) return [clause];
  const list = clause[start.split(' ').length - 1]?.inner ?? [];
  return splitAtCommas(list).map((column) => clause.slice(0, 1).concat(column));
}

const columnStart = /^(?:ADD|MODIFY|CHANGE)(?: COLUMN)?(?: IF(?: NOT)? EXISTS)?(?= )/;

/** The text does not say whether a modified column has zeros or NULLs, which get numbers. */
function numbersRows(words: string): boolean {
  const [start] = columnStart.exec(words) ?? [];
  if (start === undefined || notColumn.test(words)) return false;
  const names = start.startsWith('CHANGE') ? 2 : 1;
  const definition = words.split(' ').slice(start.split(' ').length + names);
  return /^SERIAL\b|\bSERIAL DEFAULT VALUE\b|\bAUTO_INCREMENT\b/.test(definition.join(' '));
}

function whyOfWords(words: string, hasKey: boolean): Why | undefined {
  if (!hasKey && numbersRows(words)) {
    return {
      cause: 'auto-increment',
      reason: 'each server numbers an AUTO_INCREMENT column in its own order of rows',
    };
  }
  if (/\b(?:ADD|WITH) SYSTEM VERSIONING\b/.test(words)) {
    return { cause: 'versioning', reason: "system versioning stamps each row with the server's own time" };
  }
  return /^IMPORT (?:PARTITION .*)?TABLESPACE\b/.test(words)
    ? { cause: 'tablespace', reason: 'IMPORT TABLESPACE reads a file that only one server has' }
    : undefined;
}

/** A virtual column stores nothing. The server refuses a stored one that reads a column which is not deterministic. */
function whyGenerated(terms: readonly Term[]): Why | undefined {
  const at = terms.findIndex(({ key }, index) => key === 'AS' && terms[index + 1]?.key === '(');
  if (at === -1 || !['STORED', 'PERSISTENT'].includes(terms[at + 2]?.key ?? '')) return undefined;
  const part = dependentPart(terms.slice(at + 1, at + 2), { mayReadColumns: true });
  return part === undefined ? undefined : { cause: 'generated', reason: `a stored generated column ${part}` };
}

function whyDefault(terms: readonly Term[]): Why | undefined {
  // Other clauses have the word too, as in `ALGORITHM = DEFAULT` and `DEFAULT CHARSET`.
  if (!['ADD', 'MODIFY', 'CHANGE', 'ALTER'].includes(terms[0]?.key ?? '')) return undefined;
  const part = terms
    .flatMap((_, at) => (startsDefault(terms, at) ? [expressionAt(terms.slice(at + 1))] : []))
    .map((expression) => dependentPart(expression, { mayReadColumns: false }))
    .find((found) => found !== undefined);
  return part === undefined ? undefined : { cause: 'default', reason: `the default of a new column ${part}` };
}

function startsDefault(terms: readonly Term[], at: number): boolean {
  if (terms[at]?.key !== 'DEFAULT') return false;
  const before = keysOf(terms.slice(Math.max(0, at - 2), at));
  return !/(?:^| )(?:(?:DELETE|UPDATE) SET|DROP|COLLATE)$/.test(before);
}

/** Without parentheses, a default is one value or call. The end of a CASE or an INTERVAL is not looked for. */
function expressionAt(terms: readonly Term[]): readonly Term[] {
  const signs = Math.max(
    0,
    terms.findIndex(({ key }) => !['+', '-'].includes(key)),
  );
  if (['CASE', 'INTERVAL'].includes(terms[signs]?.key ?? '')) return terms;
  const continues = ['(', '?'].includes(terms[signs + 1]?.key ?? '');
  return terms.slice(signs, signs + (continues ? 2 : 1));
}

function keysOf(terms: readonly Term[]): string {
  return terms.map(({ key }) => key).join(' ');
}

/**
 * Finds schema changes that read a part of their session which is not sent with them. The binary log has the time with
 * its microseconds, the time zone, sql_mode and the character sets. Galera sends a change before it runs, and leaves out
 * the microseconds and the time zone.
 * Returns the first of the session's changed settings that the statement may read, and that other servers do not get.
 */
function unsentSetting(
  statement: readonly Term[],
  changed: readonly string[],
  isGalera: boolean,
): string | undefined {
  const unsent = new Map(Object.entries({ ...unlogged, ...(isGalera && { time_zone: readsZone }) }));
  return changed.find((name) => unsent.get(name)?.test(flatText(statement)));
}

/** Returns whether a clause of ALTER TABLE can store the current time with fractions of a second. */
function storesFractions(clause: readonly Term[], addsColumn: boolean): boolean {
  const text = flatText(clause).replace(onUpdate, '');
  return fineTimestamp.test(text) || (addsColumn && fineClock.test(text));
}
