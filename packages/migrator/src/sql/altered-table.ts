/**
 * Finds the table that a statement alters, from its text. Only the server knows whether the structure really changes.
 * Pure.
 */

import { leadingTokens } from '@holdfast/mariadb/sql';
import { leadingWords } from './allowed-statement.ts';

const alterations =
  /^(?:ALTER (?:IGNORE |ONLINE )*TABLE|CREATE (?:OR REPLACE )?(?:UNIQUE |FULLTEXT |SPATIAL )?INDEX|DROP INDEX)\b/;
const optimisations = /^OPTIMIZE (?:LOCAL |NO_WRITE_TO_BINLOG )?TABLES?\b/;
const fewWords = 5;

/** Returns whether it is an ALTER TABLE, or a statement that the server treats as one. */
export function altersTable(sql: string): boolean {
  return alterations.test(leadingWords(bareStatement(sql), fewWords).join(' '));
}

/** Returns whether it is an OPTIMIZE TABLE, which rebuilds a table without changing it. */
export function optimisesTable(sql: string): boolean {
  return optimisations.test(leadingWords(bareStatement(sql), fewWords).join(' '));
}

/** Words that may come between the keyword and the table name. */
const fillers = new Set(['IF', 'EXISTS']);

/** Returns the table's name without its database or quotes, or undefined for other statements. */
export function alteredTable(sql: string): string | undefined {
  const anchor = anchorOf(sql);
  if (anchor === undefined) return undefined;
  const words = leadingTokens(bareStatement(sql), mostWords).map(({ text }) => text);
  const at = words.findIndex((word) => anchor.test(word));
  const rest = words.slice(at + 1);
  const from = rest.findIndex((word) => !fillers.has(word.toUpperCase()));
  const name = rest[from + 1] === '.' ? rest[from + 2] : rest[from];
  return name?.replaceAll(/[`"]/g, '');
}

/** Returns the keyword that precedes the table name. */
function anchorOf(sql: string): RegExp | undefined {
  if (optimisesTable(sql)) return /^TABLES?$/i;
  if (!altersTable(sql)) return undefined;
  return leadingWords(bareStatement(sql), 1)[0] === 'ALTER' ? /^TABLE$/i : /^ON$/i;
}

/** Returns the inner statement of `SET STATEMENT name = value FOR statement`, and any other statement unchanged. */
export function bareStatement(sql: string): string {
  if (leadingWords(sql, 2).join(' ') !== 'SET STATEMENT') return sql;
  const end = leadingTokens(sql, Infinity).find(({ text }) => text.toUpperCase() === 'FOR');
  return end === undefined ? sql : bareStatement(sql.slice(end.start + end.text.length));
}

/** This many words are enough to reach the table name. */
const mostWords = 20;

const choice = /\bALGORITHM\s*=?\s*'?(COPY|INPLACE|NOCOPY|INSTANT|DEFAULT)\b/i;
const setting = /\balter_algorithm\s*=\s*'?(\w+)/i;

/** Returns the ALTER algorithm that the statement itself chooses, in upper case. It overrides the session's setting. */
export function chosenAlgorithm(sql: string): string | undefined {
  const bare = bareStatement(sql);
  const prefix = sql.slice(0, sql.length - bare.length);
  return (choice.exec(bare) ?? setting.exec(prefix))?.[1]?.toUpperCase();
}
