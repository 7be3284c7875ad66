/** Hides what is not code in a statement, so that a regular expression can search the rest. Pure. */
import { plainEnd, tokenAt } from '@holdfast/mariadb/sql';

const NO_ESCAPES = { single: false, double: false };
const VERSION = /\d{5,6}/y;

/**
 * Returns text of the same length, in which comments are spaces, and strings and quoted names are filled with underscores. The content
 * of an executable comment stays.
 */
export function masked(sql: string, hasEscapes: boolean): string {
  let result = '';
  let at = 0;
  while (at < sql.length) {
    const plain = plainEnd(sql, at);
    result += sql.slice(at, plain);
    if (plain === sql.length) break;
    const { kind, end } = tokenAt(sql, plain, hasEscapes ? undefined : NO_ESCAPES);
    VERSION.lastIndex = end;
    at = kind === 'hint-start' && VERSION.test(sql) ? VERSION.lastIndex : end;
    if (kind === 'symbol') result += sql.slice(plain, at);
    else if (kind === 'quoted')
      result += `${sql.charAt(plain).padEnd(at - plain - 1, '_')}${sql.charAt(plain)}`.slice(0, at - plain);
    else result += ' '.repeat(at - plain);
  }
  return result;
}

/** One statement of a command. */
export interface Piece {
  readonly sql: string;
  /** It is masked, in lower case, and has single spaces only, so that no pattern can backtrack over a long comment. */
  readonly code: string;
}

export function piecesOf(sql: string, hasEscapes: boolean): Piece[] {
  const pieces: Piece[] = [];
  for (const { 0: part, index } of masked(sql, hasEscapes).matchAll(/[^;]+/g)) {
    // JavaScript's own white space includes a byte that is a letter to MariaDB.
    const code = part
      .replaceAll(/[\t-\r ]+/g, ' ')
      .replaceAll(/^ | $/g, '')
      .toLowerCase();
    if (code !== '') pieces.push({ sql: sql.slice(index, index + part.length), code });
  }
  return pieces;
}
