/**
 * Removes user data from a statement by replacing each literal with a synthetic value and dropping comments. It only
 * locates the literals, and the server later decides which may be parameters. A statement that the lexer cannot read to
 * its end is discarded, because its quotes may be mismatched, which would expose data. Pure.
 */

import { tokenAt, type Escapes } from '@holdfast/mariadb/sql';
import {
  syntheticBytes,
  syntheticNumber,
  syntheticRowCount,
  syntheticText,
  unseen,
  type SchemaWords,
  type Synthetic,
} from './synthetic.ts';

/** A token of a statement. `spaced` means that white space or a comment precedes it. */
export type Piece = { readonly spaced: boolean } & (
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'value'; readonly value: Synthetic }
);

export interface NormaliseOptions {
  readonly words: SchemaWords;
  readonly escapes: Escapes;
}

/** Statements with more characters than this are skipped, since they would only be lists of rows. */
const longest = 1_000_000;

/** Splits a statement into pieces. Returns undefined if it cannot be read to its end. */
export function normalise(sql: string, reading: NormaliseOptions): Piece[] | undefined {
  if (sql.length > longest) return undefined;
  const pieces: Piece[] = [];
  let spaced = false;
  for (let position = 0; position < sql.length;) {
    const found = readPiece(sql, position, reading);
    if (!found) return undefined;
    position = found.end;
    if (found.piece) pieces.push({ ...found.piece, ...rowCount(pieces, found), spaced });
    spaced = !found.piece;
  }
  return shortened(pieces);
}

/**
 * Handles LIMIT and OFFSET values, because a different row count gives a different result. In `LIMIT a, b` the first
 * value is the offset.
 */
function rowCount(before: Piece[], { piece, written }: Found): { readonly value?: Synthetic } {
  if (piece?.kind !== 'value' || written === undefined) return {};
  const [limit, first, last] = before.slice(-3);
  if (isWord(last, 'LIMIT')) return { value: syntheticRowCount(written) };
  if (isWord(last, 'OFFSET')) return { value: none };
  if (!isWord(last, ',') || !isWord(limit, 'LIMIT')) return {};
  if (first?.kind === 'value') before.splice(-2, 1, { ...first, value: none });
  return { value: syntheticRowCount(written) };
}

const none = syntheticRowCount('0');

function isWord(piece: Piece | undefined, word: string): boolean {
  return textOf(piece)?.toUpperCase() === word;
}

/** A token. Without `piece` it is white space or a comment. */
interface Found {
  readonly end: number;
  readonly piece?: { readonly kind: 'text'; readonly text: string } | { kind: 'value'; value: Synthetic };
  /** For a number, its original text. */
  readonly written?: string;
}

const number = /(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?(?![\w\u0080-\uFFFF$])/iy;
const bytes = /(?:x'(?<quoted>[\da-f]*)'|0x(?<bare>[\da-f]+)(?![\w\u0080-\uFFFF$]))/iy;
const bits = /(?:b'[01]*'|0b[01]+(?![\w\u0080-\uFFFF$]))/iy;
const timeWord = /(?:DATE|TIME|TIMESTAMP)(?=')/iy;
const nameEnd = /[\w\u0080-\uFFFF$]/;

function readPiece(sql: string, position: number, reading: NormaliseOptions): Found | undefined {
  const written = readNumber(sql, position) ?? readTime(sql, position, reading);
  if (written) return written;
  const token = tokenAt(sql, position, reading.escapes);
  const text = sql.slice(position, token.end);
  // An executable comment depends on the server's version, so another server may skip its content.
  if (token.open || token.kind === 'hint-start') return undefined;
  if (token.kind === 'space' || token.kind === 'comment') return { end: token.end };
  if (token.kind === 'quoted' && !text.startsWith('`')) return readText(sql, position, reading);
  if (text === '?') return valueAt(token.end, unseen);
  return { end: token.end, piece: { kind: 'text', text } };
}

function valueAt(end: number, value: Synthetic): Found {
  return { end, piece: { kind: 'value', value } };
}

/** Reads a number, or a hex or bit literal, but not digits that are part of a name. */
function readNumber(sql: string, position: number): Found | undefined {
  const before = sql.charAt(position - 1);
  if (nameEnd.test(before)) return undefined;
  const binary = matchAt(bytes, sql, position) ?? matchAt(bits, sql, position);
  if (binary) return valueAt(position + binary[0].length, bytesOf(binary));
  // After a dot comes the second part of a qualified name.
  const digits = before === '.' ? undefined : matchAt(number, sql, position)?.[0];
  if (digits === undefined) return undefined;
  return { ...valueAt(position + digits.length, syntheticNumber(digits)), written: digits };
}

/** Reads `TIMESTAMP'2024-05-06 07:08:09'`, which is how the server logs a temporal parameter. */
function readTime(sql: string, position: number, reading: NormaliseOptions): Found | undefined {
  if (nameEnd.test(sql.charAt(position - 1))) return undefined;
  const word = matchAt(timeWord, sql, position)?.[0];
  return word === undefined ? undefined : readText(sql, position + word.length, reading);
}

function bytesOf({ groups }: RegExpExecArray): Synthetic {
  const hex = groups?.['quoted'] ?? groups?.['bare'];
  // A bit literal is usually meant as a number.
  return hex === undefined ? syntheticNumber('1') : syntheticBytes(Math.ceil(hex.length / 2));
}

function matchAt(pattern: RegExp, sql: string, position: number): RegExpExecArray | undefined {
  pattern.lastIndex = position;
  return pattern.exec(sql) ?? undefined;
}

/** Reads a string. The lexer returns a doubled quote as two adjacent strings. */
function readText(sql: string, position: number, { words, escapes }: NormaliseOptions): Found | undefined {
  const quote = sql.charAt(position);
  let end = position;
  let text = '';
  while (sql.charAt(end) === quote) {
    const token = tokenAt(sql, end, escapes);
    if (token.open) return undefined;
    if (end > position) text += quote;
    text += sql.slice(end + 1, token.end - 1);
    end = token.end;
  }
  return valueAt(end, syntheticText(text.replaceAll(/\\([^%_])/gs, '$1'), words));
}

/** Shortens long lists: `(1, 2, 3, 4)` after IN, and multi-row VALUES. */
function shortened(pieces: readonly Piece[]): Piece[] {
  const short: Piece[] = [];
  for (let at = 0; at < pieces.length;) {
    const repeated = repetition(pieces, at);
    const end = repeated ? at + repeated.length * 2 : at + 1;
    short.push(...pieces.slice(at, end));
    at = repeated ? at + repeated.length * repeated.count : end;
  }
  return short;
}

/** Finds more than two comma-prefixed elements of the same form, such as `, 3 , 4 , 5` or a series of rows. */
function repetition(
  pieces: readonly Piece[],
  at: number,
): { readonly length: number; readonly count: number } | undefined {
  if (textOf(pieces[at]) !== ',') return undefined;
  const length = elementLength(pieces, at + 1);
  if (length === undefined) return undefined;
  if (length === 1 && !isBehindIn(pieces, at)) return undefined;
  const unit = kindsOf(pieces, at, length + 1);
  let count = 1;
  while (kindsOf(pieces, at + count * (length + 1), length + 1) === unit) count += 1;
  return count > 2 ? { length: length + 1, count } : undefined;
}

/** Returns the number of pieces in a value or a row of values. */
function elementLength(pieces: readonly Piece[], at: number): number | undefined {
  if (pieces[at]?.kind === 'value') return 1;
  if (textOf(pieces[at]) !== '(') return undefined;
  let end = at + 1;
  while (pieces[end] && textOf(pieces[end]) !== ')' && textOf(pieces[end]) !== '(') end += 1;
  return textOf(pieces[end]) === ')' ? end - at + 1 : undefined;
}

/** Returns whether this is the first comma of an `IN (` list. In other lists the number of values matters. */
function isBehindIn(pieces: readonly Piece[], at: number): boolean {
  return textOf(pieces[at - 2]) === '(' && isWord(pieces[at - 3], 'IN');
}

function kindsOf(pieces: readonly Piece[], from: number, length: number): string {
  return pieces
    .slice(from, from + length)
    .map((piece) => (piece.kind === 'text' ? piece.text : piece.value.parameter.type))
    .join(' ');
}

function textOf(piece: Piece | undefined): string | undefined {
  return piece?.kind === 'text' ? piece.text : undefined;
}

/** Writes the statement, with a question mark for each value where `asParameter` is true and a literal elsewhere. */
export function written(pieces: readonly Piece[], asParameter: (value: number) => boolean): string {
  let value = -1;
  return pieces
    .map((piece) => {
      const space = piece.spaced ? ' ' : '';
      if (piece.kind === 'text') return `${space}${piece.text}`;
      value += 1;
      return `${space}${asParameter(value) ? '?' : piece.value.inline}`;
    })
    .join('')
    .trim();
}

/** Returns a statement's values, in order. */
export function valuesOf(pieces: readonly Piece[]): Synthetic[] {
  return pieces.flatMap((piece) => (piece.kind === 'value' ? [piece.value] : []));
}

/** Returns for each value whether its position allows a parameter. A number after BY is a column position. */
export function mayBeParameters(pieces: readonly Piece[]): boolean[] {
  return pieces.flatMap((piece, index) => (piece.kind === 'value' ? [!isWord(pieces[index - 1], 'BY')] : []));
}
