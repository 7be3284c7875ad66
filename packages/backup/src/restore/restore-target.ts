/** Parses the point that a user wants to go back to. Pure. */
import { UserError } from '@holdfast/base';
import type { Transaction } from '@holdfast/mariadb-ha/backup';
import { journalTable } from '@holdfast/mariadb/tables';

export type RestoreTarget =
  | { readonly kind: 'latest' }
  /** `now` is set for a time such as "10 minutes ago", and is the present by the same clock. */
  | { readonly kind: 'time'; readonly time: number; readonly now?: number }
  | { readonly kind: 'archive-time'; readonly time: number }
  | { readonly kind: 'gtid'; readonly gtid: string }
  /** It is one of the main database, unless `database` names another. */
  | { readonly kind: 'migration'; readonly version: string; readonly database?: string }
  /** It may be one of any database, unless `database` names one. */
  | { readonly kind: 'statement'; readonly text: string; readonly database?: string };

const UNITS: readonly (readonly [names: RegExp, ms: number])[] = [
  [/^(s|secs?|seconds?)$/, 1_000],
  [/^(m|mins?|minutes?)$/, 60_000],
  [/^(h|hours?)$/, 3_600_000],
  [/^(d|days?)$/, 86_400_000],
  [/^(w|weeks?)$/, 604_800_000],
];
const TIME = /^(\d{4}-\d\d-\d\d)[t ](\d\d:\d\d)(:\d\d(?:\.\d+)?)? ?(z|utc|[+-]\d\d:?\d\d)?$/;

/** @throws UserError */
export function parseTarget(
  { to, before }: { readonly to?: string; readonly before?: string },
  now: number,
): RestoreTarget {
  if (to !== undefined && before !== undefined) throw new UserError('give --to or --before, not both');
  if (before !== undefined) return beforeTarget(before.trim());
  const text = to?.trim().toLowerCase() ?? 'latest';
  if (text === 'latest') return { kind: 'latest' };
  if (/^0-\d{1,10}-\d{1,16}$/.test(text)) return { kind: 'gtid', gtid: text };
  const time = timeTarget(text, now);
  if (time !== undefined) return time;
  throw new UserError(
    `--to is a time such as 2026-03-01T14:05:00Z or "10 minutes ago", or a GTID such as 0-1-4711, not ${JSON.stringify(to)}`,
  );
}

/** Returns a target as it is sent to the archive, perhaps minutes after it was parsed. */
export function sentAt(target: RestoreTarget, now: number): RestoreTarget {
  return target.kind === 'time' && target.now !== undefined ? { ...target, now } : target;
}

function timeTarget(text: string, now: number): RestoreTarget | undefined {
  if (/^@\d{1,15}$/.test(text)) return { kind: 'archive-time', time: Number(text.slice(1)) };
  const past = relativeTime(text, now);
  if (past !== undefined) return { kind: 'time', time: past, now };
  const time = absoluteTime(text);
  return time === undefined ? undefined : { kind: 'time', time };
}

function relativeTime(text: string, now: number): number | undefined {
  const [, count = '', unit = ''] = /^(an?\b|\d{1,4}(?:\.\d+)?) *([a-z]+) +ago$/.exec(text) ?? [];
  const ms = UNITS.find(([names]) => names.test(unit))?.[1];
  return ms === undefined ? undefined : Math.round(now - (count.startsWith('a') ? 1 : Number(count)) * ms);
}

function absoluteTime(text: string): number | undefined {
  const [, day, minute, second = ':00', zone] = TIME.exec(text) ?? [];
  if (day === undefined) return undefined;
  const local = `${day}T${minute}${second}`;
  // A guess could be off by hours, and that many writes would be lost.
  if (zone === undefined)
    throw new UserError(`--to needs a time zone: write ${local}Z for UTC, or an offset as in ${local}+01:00`);
  const time = Date.parse(local + (/^[zu]/.test(zone) ? 'Z' : `${zone.slice(0, 3)}:${zone.slice(-2)}`));
  // JavaScript reads 30 February as a day in March.
  return Number.isNaN(time) || !new Date(day).toISOString().startsWith(day) ? undefined : time;
}

function beforeTarget(text: string): RestoreTarget {
  const [, database, version] =
    /^(?:([\w-]+):)?(?:\S*\/)?[Vv]?(\d+(?:[._]\d+)*)(?:_\S*)?(?:\.sql)?$/.exec(text) ?? [];
  if (version !== undefined) return { kind: 'migration', version, ...(database && { database }) };
  if (wordsOf(text).trim().includes(' ')) return { kind: 'statement', text };
  throw new UserError(
    `--before is a migration such as V12, or words of a statement such as "DROP TABLE orders", not ${JSON.stringify(text)}`,
  );
}

/** Returns a test for the statements of a transaction. */
export function matcherOf(
  target: Extract<RestoreTarget, { kind: 'migration' | 'statement' }>,
  main: string,
): (statement: string, transaction?: Pick<Transaction, 'tables' | 'database'>) => boolean {
  const { database = main } = target;
  if (target.kind === 'migration') {
    const targetKey = versionKey(target.version);
    return (statement, transaction) =>
      versionKey(FIRST_JOURNAL_ROW.exec(statement)?.[1] ?? '') === targetKey &&
      transaction?.tables.has(`${database}.${journalTable}`) !== false;
  }
  const prefix = `${wordsOf(database)}. `;
  const unqualified = (sql: string): string => wordsOf(sql).replaceAll(prefix, ' ');
  const words = unqualified(target.text);
  const isInDatabase = (
    statement: string,
    { tables, database: current }: Pick<Transaction, 'tables' | 'database'>,
  ): boolean =>
    tables.size > 0
      ? tables.values().some((table) => table.startsWith(`${database}.`))
      : current === database || wordsOf(statement).includes(prefix);
  return (statement, transaction) =>
    unqualified(statement).includes(words) &&
    (target.database === undefined || transaction === undefined || isInDatabase(statement, transaction));
}

/** The journal gets a row before a migration's first statement runs. */
const FIRST_JOURNAL_ROW =
  /^INSERT INTO \S*holdfast_migration` \(version, statement,[^)]*\)\s+VALUES \('([^']+)', 1(?:e0)?,/;

function versionKey(version: string): string {
  return version
    .split(/[._]/)
    .map((part) => part.replace(/^0+(?=\d)/, ''))
    .join('.')
    .replace(/(\.0)+$/, '');
}

/**
 * Returns a statement's words and symbols between spaces. The server rewrites DROP TABLE, so case, quotes and IF EXISTS are
 * ignored. A string is one word, so that stored text which mentions a statement is not taken for it.
 */
function wordsOf(sql: string): string {
  const tokens =
    sql
      .toLowerCase()
      .match(/\/\*[^]*?\*\/|'(?:[^'\\]|\\.)*'?|"(?:[^"\\]|\\.)*"?|[\p{L}\p{N}_$]+|[^\s`;]/gu) ?? [];
  const words = tokens
    .filter((token) => !token.startsWith('/*'))
    .map((token) => token.replaceAll(/\s/g, '\0'));
  return ` ${words.join(' ')} `.replaceAll(' if exists ', ' ');
}
