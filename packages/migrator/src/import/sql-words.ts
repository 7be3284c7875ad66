/** Finds the tokens of a statement that the server acts on, and replaces some of them. Pure. */
import { tokenAt, usualEscapes, type Escapes } from '@holdfast/mariadb/sql';

export interface Word {
  /** A keyword, name or symbol in upper case, or `?` for anything in quotes. */
  readonly key: string;
  /** The text without its quotes. */
  readonly value: string;
  readonly start: number;
  readonly end: number;
}

export interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

/** MariaDB runs the content of a versioned comment, unless the version is one of MySQL from 5.7 on. */
const SKIPPED = /\/\*!(?:50[7-9]|5[1-9]\d|[6-9]\d\d)\d\d(?!\d)[^]*?\*\/|\/\*M?!\d*/y;
const NAME = /[\w$\u0080-\u00FF]+/y;

/** @param most stops after this many words, so that a statement with rows need not be read */
export function wordsOf(sql: string, escapes: Escapes = usualEscapes, most = Infinity): Word[] {
  const words: Word[] = [];
  for (let start = 0, end = 0; start < sql.length && words.length < most; start = end) {
    const token = tokenAt(sql, start, escapes);
    end = endOf(SKIPPED, sql, start) ?? endOf(NAME, sql, start) ?? token.end;
    if (token.kind === 'quoted') {
      const quote = sql.charAt(start);
      while (sql[end] === quote) end = tokenAt(sql, end, escapes).end;
      words.push({
        key: '?',
        value: sql.slice(start + 1, end - 1).replaceAll(quote + quote, quote),
        start,
        end,
      });
    } else if (['word', 'symbol'].includes(token.kind)) {
      const value = sql.slice(start, end);
      words.push({ key: value.toUpperCase(), value, start, end });
    }
  }
  return words;
}

function endOf(pattern: RegExp, text: string, position: number): number | undefined {
  pattern.lastIndex = position;
  return pattern.test(text) ? pattern.lastIndex : undefined;
}

/** Joins the keys with spaces, for patterns that must not match inside strings, names or comments. */
export function shapeOf(words: readonly Word[]): string {
  return words.map(({ key }) => key).join(' ');
}

/** Returns the shape of the few words before `index`. */
export function shapeBefore(words: readonly Word[], index: number): string {
  return shapeOf(words.slice(Math.max(0, index - 6), index));
}

/** Returns the edit that replaces a word. Each word is replaced separately, because a comment may start or end between two. */
export function replacing({ start, end }: Word, text = ''): Edit {
  return { start, end, text };
}

/** The edits must not overlap. */
export function edited(sql: string, edits: readonly Edit[]): string {
  let result = '';
  let position = 0;
  for (const { start, end, text } of edits.toSorted((a, b) => a.start - b.start)) {
    result += sql.slice(position, start) + text;
    position = end;
  }
  return result + sql.slice(position);
}

/** Splits a list at the commas outside parentheses. */
export function listItems(words: readonly Word[]): Word[][] {
  const items: Word[][] = [[]];
  let depth = 0;
  for (const word of words) {
    depth += Number(word.key === '(') - Number(word.key === ')');
    if (word.key === ',' && depth === 0) items.push([]);
    else items.at(-1)?.push(word);
  }
  return items;
}
