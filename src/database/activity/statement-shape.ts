/**
 * Strips the literals from a statement, so that similar statements are counted together and no secret is shown. Pure.
 */

const LONGEST = 160;
/**
 * Each of these may contain the start of another, so all are matched in one pass. The process list may have truncated
 * the last one.
 */
const NAME = /`[^`]*`/;
const COMMENT = /\/\*.*?(?:\*\/|$)|(?:#|--(?=\s))[^\n]*/;
const STRING = /'(?:[^'\\]|\\.?|'')*'?|"(?:[^"\\]|\\.?|"")*"?/;
const QUOTED = new RegExp(`(${NAME.source})|(${COMMENT.source})|${STRING.source}`, 'gs');
const NUMBERS = /\b(?:0x[0-9a-f]+|0b[01]+|\d+(?:\.\d+)?(?:e[+-]?\d+)?)\b/gi;

export function statementShape(sql: string): string {
  const shape = sql
    .replaceAll(QUOTED, (_, name?: string, comment?: string) => name ?? (comment === undefined ? '?' : ' '))
    .replaceAll(NUMBERS, '?')
    .replaceAll(/\s+/g, ' ')
    .replaceAll(/\?(?:, ?\?)+/g, '?, ...')
    .trim();
  return shape.length <= LONGEST ? shape : `${shape.slice(0, LONGEST - 3)}...`;
}
