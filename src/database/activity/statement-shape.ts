/** A statement without its values, which may be anybody's secrets: so equal ones are counted together, and can be shown. Pure. */

const LONGEST = 160;
/** Each may hold what begins another one, so all are found in one pass. The process list may have cut the last one short. */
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
