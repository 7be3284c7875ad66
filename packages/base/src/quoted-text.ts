/**
 * Marks the parts of a message that Holdfast did not write: a program's output, or the text of a server's error. They can have any
 * value from a row, and no pattern could find those. So they are marked where they enter, and the mark stays with the text while it
 * is joined, stored and passed between processes. A user who asks gets `unquoted` text. Whatever is sent or logged unasked gets
 * it `withoutQuotes`. Pure.
 */

/** A message may have been cut in the middle of a quote, which then ends with its line. */
const QUOTE = /⟦(?:([^⟧¦\n]*)¦)?([^⟧\n]*)⟧?/g;
const QUOTED_LINES = /⟦(?:([^⟧¦\n]*)¦)?[^⟧\n]*⟧?(?:\n+⟦[^⟧\n]*⟧?)*/g;

/**
 * Each line gets its own marks, because messages are shortened by lines.
 * @param instead what may be said in its place, such as an error's number
 */
export function quoted(text: string, instead?: string): string {
  return text
    .replaceAll(/[⟦⟧¦]/g, '|')
    .split('\n')
    .map((line, at) => line && `⟦${at === 0 && instead !== undefined ? `${instead}¦` : ''}${line}⟧`)
    .join('\n');
}

export function withoutQuotes(text: string): string {
  return text.replaceAll(QUOTED_LINES, (_, instead: string = '[left out]') => instead);
}

export function unquoted(text: string): string {
  return text.replaceAll(QUOTE, '$2');
}

/** Removes the marks from every text in a JSON value. */
export function allUnquoted<Value>(value: Value): Value {
  const json = JSON.stringify(value) as string | undefined;
  if (json?.includes('⟦') !== true) return value;
  return JSON.parse(json, (_, one: unknown) => (typeof one === 'string' ? unquoted(one) : one)) as Value;
}
