/** Nests a statement's tokens by their parentheses. Pure. */

import type { LeadingToken } from '../sql/tokens.ts';

export interface Term {
  /** A word in upper case, a symbol, `?` for a string, a backtick for a quoted name, or `(` for a whole group. */
  readonly key: string;
  /** As written. */
  readonly text: string;
  /** What a group contains. */
  readonly inner: readonly Term[];
}

/** `flatText` leaves out deeper groups, so that no text can overflow the stack. */
const MOST_DEPTH = 50;

export function grouped(tokens: readonly LeadingToken[]): Term[] {
  const top: Term[] = [];
  const open: Term[][] = [];
  for (const token of joined(tokens)) {
    if (token.text === ')') open.pop();
    else {
      const inner: Term[] = [];
      (open.at(-1) ?? top).push({ key: keyOf(token), text: token.text, inner });
      if (token.text === '(') open.push(inner);
    }
  }
  return top;
}

/** The lexer ends a token at a doubled quote and at `$`, both of which may be part of a name. */
function joined(tokens: readonly LeadingToken[]): LeadingToken[] {
  const result: LeadingToken[] = [];
  for (const token of tokens) {
    const last = result.at(-1);
    if (last && continues(last, token)) result[result.length - 1] = { ...last, text: last.text + token.text };
    else result.push(token);
  }
  return result;
}

function continues(last: LeadingToken, next: LeadingToken): boolean {
  if (last.start + last.text.length !== next.start) return false;
  if (last.kind === 'quoted') return next.text.startsWith(last.text.charAt(0));
  return [last, next].every(({ kind, text }) => kind === 'word' || text.startsWith('$'));
}

function keyOf({ kind, text }: LeadingToken): string {
  if (kind !== 'quoted') return text.toUpperCase();
  return text.startsWith('`') ? '`' : '?';
}

/** Returns a name without its quotes. */
export function nameOf(term: Term | undefined): string {
  const text = term?.text ?? '';
  const quote = text.charAt(0);
  return quote === '`' || quote === '"' ? text.slice(1, -1).replaceAll(quote + quote, quote) : text;
}

export function splitAtCommas(terms: readonly Term[]): Term[][] {
  const parts: Term[][] = [[]];
  for (const term of terms) {
    if (term.key === ',') parts.push([]);
    else parts.at(-1)?.push(term);
  }
  return parts;
}

/** Returns the keys of the terms, and of the groups in them, separated by spaces. */
export function flatText(terms: readonly Term[], depth = MOST_DEPTH): string {
  return terms
    .map(({ key, inner }) => (key === '(' && depth > 0 ? `( ${flatText(inner, depth - 1)} )` : key))
    .join(' ');
}
