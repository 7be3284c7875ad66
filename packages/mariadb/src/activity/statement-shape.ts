/**
 * Strips the literals from a statement, so that similar statements are counted together and no secret is shown. Pure.
 */

/** How the session reads quotes, which depends on its `sql_mode`. */
export interface Quoting {
  readonly hasEscapes: boolean;
  readonly hasAnsiQuotes: boolean;
}

const DEFAULT_QUOTING: Quoting = { hasEscapes: true, hasAnsiQuotes: false };
/** Only this many characters are read, so that a bulk insert costs no more than a short statement. */
export const READ_LENGTH = 4_096;
const LONGEST = 2_000;

const COMMENT = String.raw`\/\*.*?(?:\*\/|$)|(?:#|--(?=[\0-\x20\x7f]))[^\n]*`;
/** Each digit can belong to only one part of the pattern. Otherwise a long name that begins with digits would take quadratic time. */
const NUMBER = String.raw`(?<![\w$\u0080-\uFFFF])(?:0x[0-9a-f]+|0b[01]+|(?:\d+(?:\.\d+)?|\.\d+)\.?(?:e[+-]?\d+)?)(?![\w$\u0080-\uFFFF])`;
/** The mode MSSQL quotes names with brackets. A plain name reads the same either way, but any other may contain a quote. */
const UNCLEAR_BRACKET = String.raw`\[(?![\w $\u0080-\uFFFF]*\](?!\]))`;

/** Each token may contain the start of another, so all are matched in one pass. The last one may be truncated. */
function tokens({ hasEscapes, hasAnsiQuotes }: Quoting): RegExp {
  const quoted = (mark: string, escapes: boolean): string =>
    escapes
      ? String.raw`${mark}(?:[^${mark}\\]|\\.?|${mark}{2})*${mark}?`
      : `${mark}(?:[^${mark}]|${mark}{2})*${mark}?`;
  const names = ['`[^`]*`', ...(hasAnsiQuotes ? ['"[^"]*"'] : [])];
  const strings = [quoted("'", hasEscapes), quoted('"', hasEscapes)];
  return new RegExp(
    `(${names.join('|')})|(${COMMENT})|(${UNCLEAR_BRACKET})|${strings.join('|')}|${NUMBER}`,
    'gis',
  );
}

const TOKENS = [false, true].map((hasEscapes) =>
  [false, true].map((hasAnsiQuotes) => tokens({ hasEscapes, hasAnsiQuotes })),
) as [[RegExp, RegExp], [RegExp, RegExp]];

/**
 * In GBK, Big5 or Shift JIS, the second byte of a character may look like a backtick or a backslash. A backtick that ends a name in UTF-8
 * is told apart by what follows it.
 */
const HALF_BACKTICK = /[\u0080-\uFFFF]`[^\s,.;()=<>]/;
const HALF_ESCAPE = /^'.*[\u0080-\uFFFF]\\+'|^".*[\u0080-\uFFFF]\\+"/s;
/** The process list has a session's own bytes, with `?` for each that is not UTF-8. */
const LISTED_HALF_BACKTICK = new RegExp(String.raw`\?\x60|${HALF_BACKTICK.source}`);

/**
 * Returns the shape of a statement whose session's quoting is known. It ends with `...` where the end of a string or a name depends on the
 * character set. The time is linear in the length that is read.
 */
export function statementShape(sql: string, { hasEscapes, hasAnsiQuotes } = DEFAULT_QUOTING): string {
  const pattern = TOKENS[hasEscapes ? 1 : 0][hasAnsiQuotes ? 1 : 0];
  return shapeBefore(HALF_BACKTICK, sql, pattern, (value) => hasEscapes && HALF_ESCAPE.test(value));
}

/**
 * Returns a shape that has no value in any `sql_mode`. It is for the process list, which does not show a session's mode. Double quotes
 * count as values, and the shape ends with `...` at a string whose end depends on the mode.
 */
export function shapeInAnyMode(sql: string): string {
  // Even a second backslash proves nothing, because the first may be half of a character too.
  const hasUnclearEnd = (value: string): boolean => value.includes(`\\${value.charAt(0)}`);
  return shapeBefore(LISTED_HALF_BACKTICK, sql, TOKENS[0][0], hasUnclearEnd);
}

function shapeBefore(
  unclear: RegExp,
  sql: string,
  pattern: RegExp,
  hasUnclearEnd: (value: string) => boolean,
): string {
  const end = sql.slice(0, READ_LENGTH).search(unclear);
  const shape = shapeOf(end === -1 ? sql : sql.slice(0, end), pattern, hasUnclearEnd);
  return end === -1 || shape.endsWith('...') ? shape : shortened(`${shape} ...`, LONGEST);
}

/** @param hasUnclearEnd returns whether the server may have read on beyond this value */
function shapeOf(sql: string, pattern: RegExp, hasUnclearEnd: (value: string) => boolean): string {
  const text = sql.slice(0, READ_LENGTH);
  let masked = '';
  let at = 0;
  for (const { 0: token, 1: name, 2: comment, 3: bracket, index } of text.matchAll(pattern)) {
    masked += text.slice(at, index);
    at = index + token.length;
    if (name !== undefined) masked += name;
    else if (comment !== undefined && !mayEndInQuotes(comment)) masked += ' ';
    else if ((comment ?? bracket) !== undefined) return shortened(`${generalized(masked)} ...`, LONGEST);
    else if (hasUnclearEnd(token)) return shortened(`${generalized(`${masked}?`)} ...`, LONGEST);
    else masked += '?';
  }
  return shortened(generalized(masked + text.slice(at)), LONGEST);
}

/** The server reads an executable comment as SQL, so what looks like its end may be part of a string. */
function mayEndInQuotes(comment: string): boolean {
  return /^\/\*M?!/.test(comment) && /['"`]/.test(comment.replaceAll(/'[^'\\]*'|"[^"\\]*"|`[^`]*`/g, ''));
}

/** Removes the differences that are left between statements once their values are masked. */
function generalized(masked: string): string {
  return masked
    .replaceAll(/[ \t\r\n]+/g, ' ')
    .replaceAll(/(?<=[(,=<>] ?)-\?/g, '?')
    // The length of a list and the number of rows are values too.
    .replaceAll(/(\bin ?\() ?\?(?: ?, ?\?)*,? ?(?:\)|$)/gi, '$1?, ...)')
    .replace(
      /(\bvalues? ?)\((?:[^()]|\([^()]*\))*\)(?: ?, ?\((?:[^()]|\([^()]*\))*\))*(?: ?, ?(?:\(.*)?$)?/i,
      '$1(...)',
    )
    .replace(/(\bsavepoint )\S+/i, '$1?')
    .trim();
}

export function shortened(shape: string, longest: number): string {
  return shape.length <= longest ? shape : `${shape.slice(0, longest - 3)}...`;
}
