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

const COMMENT = String.raw`\/\*.*?(?:\*\/|$)|(?:#|--(?=\s))[^\n]*`;
const NUMBER = String.raw`(?<![\w$\u0080-\uFFFF])(?:0x[0-9a-f]+|0b[01]+|\d*\.?\d+\.?(?:e[+-]?\d+)?)(?![\w$\u0080-\uFFFF])`;

/** Each token may contain the start of another, so all are matched in one pass. The last one may be truncated. */
function tokens({ hasEscapes, hasAnsiQuotes }: Quoting): RegExp {
  const quoted = (mark: string, escapes: boolean): string =>
    escapes
      ? String.raw`${mark}(?:[^${mark}\\]|\\.?|${mark}{2})*${mark}?`
      : `${mark}(?:[^${mark}]|${mark}{2})*${mark}?`;
  const names = ['`[^`]*`', ...(hasAnsiQuotes ? ['"[^"]*"'] : [])];
  const strings = [quoted("'", hasEscapes), quoted('"', hasEscapes)];
  return new RegExp(`(${names.join('|')})|(${COMMENT})|${strings.join('|')}|${NUMBER}`, 'gis');
}

const TOKENS = [false, true].map((hasEscapes) =>
  [false, true].map((hasAnsiQuotes) => tokens({ hasEscapes, hasAnsiQuotes })),
) as [[RegExp, RegExp], [RegExp, RegExp]];

export function statementShape(sql: string, { hasEscapes, hasAnsiQuotes } = DEFAULT_QUOTING): string {
  const shape = sql
    .slice(0, READ_LENGTH)
    .replaceAll(
      TOKENS[hasEscapes ? 1 : 0][hasAnsiQuotes ? 1 : 0],
      (_, name?: string, comment?: string) => name ?? (comment === undefined ? '?' : ' '),
    )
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
  return shortened(shape, LONGEST);
}

export function shortened(shape: string, longest: number): string {
  return shape.length <= longest ? shape : `${shape.slice(0, longest - 3)}...`;
}
