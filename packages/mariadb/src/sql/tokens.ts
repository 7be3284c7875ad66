/** Reads the tokens of a statement that a server would run, including those in executable comments. Pure. */

import { tokenAt, usualEscapes } from './lexer.ts';

/**
 * Version numbers as used in executable comments: the oldest supported server, and a number above the newest. A dump
 * starts with a comment for version 999999, which no server runs.
 */
export const oldestServer = 101_100;
export const newestServer = 900_000;

/** A word, a symbol or a quoted token, as written. */
export interface LeadingToken {
  readonly kind: 'word' | 'symbol' | 'quoted';
  readonly text: string;
  /** Its offset in the statement. */
  readonly start: number;
}

/** Returns the first `count` tokens, skipping what a server of that version treats as comments. */
export function leadingTokens(
  sql: string,
  count: number,
  server = newestServer,
  escapes = usualEscapes,
): LeadingToken[] {
  const tokens: LeadingToken[] = [];
  let position = 0;
  while (position < sql.length && tokens.length < count) {
    const { kind, end } = tokenAt(sql, position, escapes);
    if (kind === 'quoted' || kind === 'word' || kind === 'symbol') {
      tokens.push({ kind, text: sql.slice(position, end), start: position });
    }
    position = kind === 'hint-start' ? afterHintStart(sql, { position, end, server }) : end;
  }
  return tokens;
}

/**
 * Returns where an executable comment's content starts, after its optional minimum version. If the server would skip
 * the comment, it returns the comment's end. MariaDB skips comments for versions that only MySQL has.
 */
function afterHintStart(
  sql: string,
  { position, end, server }: { position: number; end: number; server: number },
): number {
  const digits = /^\d*/.exec(sql.slice(end, end + 6))?.[0] ?? '';
  const version = Number(digits);
  const isForMysql = !sql.startsWith('/*M', position) && version >= 50_700 && version <= 99_999;
  if (version <= server && !isForMysql) return end + digits.length;
  const close = sql.indexOf('*/', end);
  return close === -1 ? sql.length : close + 2;
}
