/** What the text of a statement says about how it alters a table, where the server cannot be asked. Pure. */

import { leadingTokens, leadingWords } from '../allowed-statement.ts';
import { bareStatement } from '../altered-table.ts';
import { alterParts } from './alter-parts.ts';

type Option = 'ALGORITHM' | 'LOCK';

const values = {
  ALGORITHM: ['DEFAULT', 'INSTANT', 'NOCOPY', 'INPLACE', 'COPY'],
  LOCK: ['DEFAULT', 'NONE', 'SHARED', 'EXCLUSIVE'],
};

/** The value that the statement itself gives to the option, in upper case. */
export function ownOption(sql: string, option: Option): string | undefined {
  return valueToken(sql, option)?.text.toUpperCase();
}

/** Whether the statement itself asks for a lock that keeps writers out. */
export function asksForLock(sql: string): boolean {
  return ['SHARED', 'EXCLUSIVE'].includes(ownOption(sql, 'LOCK') ?? '');
}

/** The statement with another value for an option that it has; otherwise as it is. */
export function replaceOption(sql: string, option: Option, value: string): string {
  const token = valueToken(sql, option);
  return token ? sql.slice(0, token.start) + value + sql.slice(token.start + token.text.length) : sql;
}

/** The statement with LOCK=NONE. CREATE INDEX has its options without commas, and takes each only once. */
export function withoutLock(sql: string): string {
  if (ownOption(sql, 'LOCK') !== undefined) return replaceOption(sql, 'LOCK', 'NONE');
  return `${sql}\n${leadingWords(bareStatement(sql), 1)[0] === 'ALTER' ? ', ' : ''}LOCK=NONE`;
}

/** The last one counts. */
function valueToken(sql: string, option: Option): { text: string; start: number } | undefined {
  const tokens = leadingTokens(sql, Number.POSITIVE_INFINITY).filter(({ text }) => text !== '=');
  const word = (at: number): string => tokens[at]?.text.toUpperCase() ?? '';
  // A column may be called algorithm, and be renamed to copy.
  const isName = (at: number): boolean => ['CHANGE', 'COLUMN', 'EXISTS'].includes(word(at - 1));
  return tokens.findLast(
    (_, at) => word(at - 1) === option && values[option].includes(word(at)) && !isName(at - 1),
  );
}

/** DROP INDEX as the ALTER TABLE that it stands for, since only that takes LOCK; any other statement as it is. */
export function asAlterTable(sql: string): string {
  const bare = bareStatement(sql);
  const tokens = leadingTokens(bare, Number.POSITIVE_INFINITY);
  const words = tokens.map(({ text }) => text.toUpperCase());
  const on = words.indexOf('ON');
  // MariaDB has no options here; such a statement has to fail as it is.
  const hasOptions = ownOption(sql, 'LOCK') !== undefined || ownOption(sql, 'ALGORITHM') !== undefined;
  if (words[0] !== 'DROP' || on === -1 || hasOptions) return sql;
  const between = (from: number, to = tokens.length): string => {
    const last = tokens[to - 1];
    return bare.slice(tokens[from]?.start, last && last.start + last.text.length);
  };
  return `${sql.slice(0, sql.length - bare.length)} ALTER TABLE ${between(on + 1)} ${between(0, on)}`;
}

/** Whether the statement only drops things. Without a rebuild that takes no time, under whichever lock. */
export function onlyDrops(sql: string): boolean {
  return alterParts(sql)?.parts.every((part) => leadingWords(part, 1)[0] === 'DROP') ?? false;
}

/** `none`: partitions only come or go. `reads`: rows are checked while writes wait. `copies`: all rows are moved. */
export type PartitionWork = 'none' | 'reads' | 'copies';

const partitionWorks: readonly (readonly [RegExp, PartitionWork])[] = [
  [/^(?:DROP|TRUNCATE|CONVERT) PARTITION\b/, 'none'],
  // A partition by HASH or KEY has no values, and takes rows from the others.
  [/^ADD PARTITION\b.* (?:VALUES|DEFAULT|HISTORY)\b/, 'none'],
  [/^(?:EXCHANGE PARTITION|CONVERT TABLE)\b.* WITHOUT VALIDATION$/, 'none'],
  [/^(?:EXCHANGE PARTITION|CONVERT TABLE)\b/, 'reads'],
  [/\b(?:PARTITION BY|REMOVE PARTITIONING)\b/, 'copies'],
];

/** The server takes no LOCK with these statements, and its response to `alter_algorithm` says nothing about their cost. */
export function partitionWork(sql: string): PartitionWork | undefined {
  const words = leadingWords(alterParts(sql)?.parts.join('\n,') ?? '', Number.POSITIVE_INFINITY).join(' ');
  return partitionWorks.find(([pattern]) => pattern.test(words))?.[1];
}
