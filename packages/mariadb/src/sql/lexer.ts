/**
 * A minimal lexer for MariaDB's SQL. It only finds where comments, strings, quoted names and words end, which is enough
 * to recognize a delimiter. The functions keep no state. White space and words follow MariaDB's rules, so a no-break
 * space counts as a letter.
 */

export type TokenKind =
  | 'space'
  | 'comment'
  /** Opens an executable comment, whose content the server runs. */
  | 'hint-start'
  | 'comment-end'
  | 'quoted'
  | 'word'
  | 'symbol';

/** `end` is the position after the token. `open` is set if the text ends inside the token. */
export interface Token {
  readonly kind: TokenKind;
  readonly end: number;
  readonly open?: true;
}

/** The quote styles in which a backslash escapes the next character. This depends on sql_mode. */
export interface Escapes {
  readonly single: boolean;
  readonly double: boolean;
}

/** The escapes in every sql_mode except NO_BACKSLASH_ESCAPES and ANSI_QUOTES. */
export const usualEscapes: Escapes = { single: true, double: true };

const space = /[ \t\n\v\f\r]+/y;
const word = /[\w\u0080-\uFFFF]+/y;
const commentEnd = /\*\//y;
const hintStart = /\/\*M?!/y;
// eslint-disable-next-line no-control-regex -- a control character ends the two dashes as a space does
const lineComment = /(?:#|--(?=[\0- \x7F]|$))[^\n]*/y;
/**
 * The characters at which each kind of quoted token may end. A regex search is several times faster than a loop over
 * characters.
 */
const quotedStop: Readonly<Record<string, RegExp>> = { "'": /['\\]/g, '"': /["\\]/g, '`': /`/g };
/** A run of characters that cannot start a comment, string, quoted name or client command, or end a statement. */
const plain = /[^;'"`/*#\\-]+/y;

/** Returns the token that starts at `position`, which must be inside the text. */
export function tokenAt(text: string, position: number, escapes = usualEscapes): Token {
  const special = specialTokens[text.charAt(position)];
  const token = special
    ? special(text, position, escapes)
    : (read('word', word, text, position) ?? read('space', space, text, position));
  return token ?? { kind: 'symbol', end: position + 1 };
}

/** Reads the token that starts with one special character. Returns undefined if that is just a symbol. */
type TokenReader = (text: string, position: number, escapes: Escapes) => Token | undefined;

const dash: TokenReader = (text, position) => read('comment', lineComment, text, position);

const specialTokens: Readonly<Record<string, TokenReader>> = {
  "'": (text, position, { single }) => quotedString(text, position, single),
  '"': (text, position, { double }) => quotedString(text, position, double),
  '`': (text, position) => quotedString(text, position, false),
  '/': slash,
  '*': (text, position) => read('comment-end', commentEnd, text, position),
  '#': dash,
  '-': dash,
};

function slash(text: string, position: number): Token | undefined {
  if (!text.startsWith('/*', position)) return undefined;
  return read('hint-start', hintStart, text, position) ?? blockComment(text, position);
}

function blockComment(text: string, position: number): Token {
  const found = text.indexOf('*/', position + 2);
  return found === -1
    ? { kind: 'comment', end: text.length, open: true }
    : { kind: 'comment', end: found + 2 };
}

/**
 * Reads a string or a quoted name. A doubled quote is read as two adjacent strings, which makes no difference for
 * finding delimiters.
 */
function quotedString(text: string, position: number, hasEscapes: boolean): Token {
  const quote = text.charAt(position);
  const stop = quotedStop[quote] ?? /$/g;
  stop.lastIndex = position + 1;
  while (stop.test(text)) {
    if (text.charAt(stop.lastIndex - 1) === quote) return { kind: 'quoted', end: stop.lastIndex };
    if (hasEscapes) stop.lastIndex += 1;
  }
  return { kind: 'quoted', end: text.length, open: true };
}

/** Skips words, white space and irrelevant symbols from `position` on, and returns the position after them. */
export function plainEnd(text: string, position: number): number {
  plain.lastIndex = position;
  return plain.test(text) ? plain.lastIndex : position;
}

function read(kind: TokenKind, pattern: RegExp, text: string, position: number): Token | undefined {
  pattern.lastIndex = position;
  return pattern.test(text) ? { kind, end: pattern.lastIndex } : undefined;
}
