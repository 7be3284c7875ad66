/** Reads from a statement's text how it alters a table, for the cases in which the server cannot be asked. Pure. */

import { leadingTokens } from '@holdfast/mariadb/sql';
import { leadingWords } from '../../sql/allowed-statement.ts';
import { bareStatement } from '../../sql/altered-table.ts';
import { alterParts } from './alter-parts.ts';

type Option = 'ALGORITHM' | 'LOCK';

const values = {
  ALGORITHM: ['DEFAULT', 'INSTANT', 'NOCOPY', 'INPLACE', 'COPY'],
  LOCK: ['DEFAULT', 'NONE', 'SHARED', 'EXCLUSIVE'],
};

/** Returns the value that the statement itself gives to the option, in upper case. */
export function ownOption(sql: string, option: Option): string | undefined {
  return valueToken(sql, option)?.text.toUpperCase();
}

/** Returns whether the statement explicitly requests a lock that blocks writes. */
export function asksForLock(sql: string): boolean {
  return ['SHARED', 'EXCLUSIVE'].includes(ownOption(sql, 'LOCK') ?? '');
}

/** Replaces the value of an option. A statement without that option is returned unchanged. */
export function replaceOption(sql: string, option: Option, value: string): string {
  const token = valueToken(sql, option);
  return token ? sql.slice(0, token.start) + value + sql.slice(token.start + token.text.length) : sql;
}

/** Returns the statement with LOCK=NONE. */
export function withoutLock(sql: string): string {
  return withOption(sql, 'LOCK', 'NONE');
}

/** Sets or adds an option. CREATE INDEX takes its options without commas, and each only once. */
export function withOption(sql: string, option: Option, value: string): string {
  if (ownOption(sql, option) !== undefined) return replaceOption(sql, option, value);
  return `${sql}\n${leadingWords(bareStatement(sql), 1)[0] === 'ALTER' ? ', ' : ''}${option}=${value}`;
}

/** If an option is given twice, the last one applies. */
function valueToken(sql: string, option: Option): { text: string; start: number } | undefined {
  const tokens = leadingTokens(sql, Number.POSITIVE_INFINITY).filter(({ text }) => text !== '=');
  const word = (at: number): string => tokens[at]?.text.toUpperCase() ?? '';
  // A column may be called `algorithm` and be renamed to `copy`.
  const isName = (at: number): boolean => ['CHANGE', 'COLUMN', 'EXISTS'].includes(word(at - 1));
  return tokens.findLast(
    (_, at) => word(at - 1) === option && values[option].includes(word(at)) && !isName(at - 1),
  );
}

/**
 * Rewrites DROP INDEX as the equivalent ALTER TABLE, since only that accepts LOCK. Other statements are returned
 * unchanged.
 */
export function asAlterTable(sql: string): string {
  const bare = bareStatement(sql);
  const tokens = leadingTokens(bare, Number.POSITIVE_INFINITY);
  const words = tokens.map(({ text }) => text.toUpperCase());
  const on = words.indexOf('ON');
  // MariaDB accepts no options on DROP INDEX, so such a statement must fail as written.
  const hasOptions = ownOption(sql, 'LOCK') !== undefined || ownOption(sql, 'ALGORITHM') !== undefined;
  if (words[0] !== 'DROP' || on === -1 || hasOptions) return sql;
  const between = (from: number, to = tokens.length): string => {
    const last = tokens[to - 1];
    return bare.slice(tokens[from]?.start, last && last.start + last.text.length);
  };
  return `${sql.slice(0, sql.length - bare.length)} ALTER TABLE ${between(on + 1)} ${between(0, on)}`;
}

/** Returns whether the statement only drops things. Without a rebuild that takes no time, whatever the lock. */
export function onlyDrops(sql: string): boolean {
  return alterParts(sql)?.parts.every((part) => leadingWords(part, 1)[0] === 'DROP') ?? false;
}

/**
 * `none`: partitions are only added or dropped. `reads`: rows are checked while writes wait. `copies`: all rows are
 * moved.
 */
export type PartitionWork = 'none' | 'reads' | 'copies';

const partitionWorks: readonly (readonly [RegExp, PartitionWork])[] = [
  [/^(?:DROP|TRUNCATE|CONVERT) PARTITION\b/, 'none'],
  // A new HASH or KEY partition has no VALUES clause, and takes rows from the others.
  [/^ADD PARTITION\b.* (?:VALUES|DEFAULT|HISTORY)\b/, 'none'],
  [/^(?:EXCHANGE PARTITION|CONVERT TABLE)\b.* WITHOUT VALIDATION$/, 'none'],
  [/^(?:EXCHANGE PARTITION|CONVERT TABLE)\b/, 'reads'],
  [/\b(?:PARTITION BY|REMOVE PARTITIONING)\b/, 'copies'],
];

/**
 * Classifies partition statements. The server accepts no LOCK on them, and its response to `alter_algorithm` says
 * nothing about their cost.
 */
export function partitionWork(sql: string): PartitionWork | undefined {
  const words = leadingWords(alterParts(sql)?.parts.join('\n,') ?? '', Number.POSITIVE_INFINITY).join(' ');
  return partitionWorks.find(([pattern]) => pattern.test(words))?.[1];
}
