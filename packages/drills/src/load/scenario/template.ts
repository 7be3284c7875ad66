/** Templates with placeholders such as `${email}`, which are filled in for each request. Pure. */

/** Literal texts and the placeholders between them. */
export type Template = readonly (string | Placeholder)[];

export interface Placeholder {
  readonly name: string;
  /** The value is that of another, random user, as in `${other.email}`. */
  readonly ofOther: boolean;
}

const COOKIE = 'cookie:';

/**
 * Returns a placeholder for the current value of a cookie. It cannot clash, because no name in a scenario file has a
 * colon.
 */
export function cookiePlaceholder(cookie: string): Placeholder {
  return { name: `${COOKIE}${cookie}`, ofOther: false };
}

/** Returns the cookie that a placeholder stands for, if any. */
export function cookieAt({ name }: Placeholder): string | undefined {
  return name.startsWith(COOKIE) ? name.slice(COOKIE.length) : undefined;
}

/** The built-in placeholders: the user's number, from 1, and a value that is unique to the request. */
export const GIVEN_NAMES = ['user', 'unique'] as const;

const PLACEHOLDER = /\$\{(other\.)?([A-Za-z_][A-Za-z0-9_]*)\}/g;

export function parseTemplate(text: string): Template {
  const parts: (string | Placeholder)[] = [];
  let end = 0;
  for (const { 0: whole, 1: other, 2: name = '', index } of text.matchAll(PLACEHOLDER)) {
    if (index > end) parts.push(text.slice(end, index));
    parts.push({ name, ofOther: other !== undefined });
    end = index + whole.length;
  }
  if (end < text.length) parts.push(text.slice(end));
  return parts;
}

export function placeholdersIn(template: Template): Placeholder[] {
  return template.filter((part): part is Placeholder => typeof part !== 'string');
}

/** Returns a placeholder's value, or undefined while it is unknown. */
export type Lookup = (placeholder: Placeholder) => string | undefined;

/** Escapes a value for its context, so that it stays a single value. */
export type Escape = (value: string) => string;

/** Fills in a template. Returns undefined when a value is not known yet. */
export function filled(template: Template, lookup: Lookup, escape: Escape): string | undefined {
  let text = '';
  for (const part of template) {
    const value = typeof part === 'string' ? part : lookup(part);
    if (value === undefined) return undefined;
    text += typeof part === 'string' ? part : escape(value);
  }
  return text;
}

export const inPath: Escape = encodeURIComponent;
/** A header value must stay on one line. */
export const inHeader: Escape = (value) => value.replaceAll(/[\r\n\0]/g, ' ');

export function inBody(contentType: string): Escape {
  if (/[/+]json\b/i.test(contentType)) return (value) => JSON.stringify(value).slice(1, -1);
  return contentType.includes('x-www-form-urlencoded') ? encodeURIComponent : (value) => value;
}
