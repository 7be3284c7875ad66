/** Texts with places such as `${email}` that each request fills in. Pure. */

/** Texts and, between them, the places. */
export type Template = readonly (string | Place)[];

export interface Place {
  readonly name: string;
  /** Of another user, chosen by chance: `${other.email}`. */
  readonly ofOther: boolean;
}

const COOKIE = 'cookie:';

/** Stands for the current value of one of the user's cookies. No name in a scenario file has a colon. */
export function cookiePlace(cookie: string): Place {
  return { name: `${COOKIE}${cookie}`, ofOther: false };
}

/** The cookie that a place stands for, if any. */
export function cookieAt({ name }: Place): string | undefined {
  return name.startsWith(COOKIE) ? name.slice(COOKIE.length) : undefined;
}

/** What every scenario knows: the number of the user, from 1, and a number that no other request has. */
export const GIVEN_NAMES = ['user', 'unique'] as const;

const PLACE = /\$\{(other\.)?([A-Za-z_][A-Za-z0-9_]*)\}/g;

export function parseTemplate(text: string): Template {
  const parts: (string | Place)[] = [];
  let end = 0;
  for (const { 0: whole, 1: other, 2: name = '', index } of text.matchAll(PLACE)) {
    if (index > end) parts.push(text.slice(end, index));
    parts.push({ name, ofOther: other !== undefined });
    end = index + whole.length;
  }
  if (end < text.length) parts.push(text.slice(end));
  return parts;
}

export function placesIn(template: Template): Place[] {
  return template.filter((part): part is Place => typeof part !== 'string');
}

/** What stands at a place; undefined while it is not known. */
export type Lookup = (place: Place) => string | undefined;

/** How a value is written where it stands, so that it stays one value. */
export type Escape = (value: string) => string;

/** The text; undefined when something in it is not known yet. */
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
/** A header has one line. */
export const inHeader: Escape = (value) => value.replaceAll(/[\r\n\0]/g, ' ');

/** By the type of the body. */
export function inBody(contentType: string): Escape {
  if (/[/+]json\b/i.test(contentType)) return (value) => JSON.stringify(value).slice(1, -1);
  return contentType.includes('x-www-form-urlencoded') ? encodeURIComponent : (value) => value;
}
