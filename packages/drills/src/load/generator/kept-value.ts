/** Extracts a value that a user keeps from a response, such as a token. Pure. */
import { Parser } from 'htmlparser2';
import { orUndefined, parseJson } from '@holdfast/base';
import { headerOf, type HttpResponse } from './response-reader.ts';
import type { KeepSource } from '../scenario/scenario.ts';

/** @param cookies the user's cookies by name, including those that this response has set */
export function keptValue(
  source: KeepSource,
  { body, headers = '' }: Pick<HttpResponse, 'body' | 'headers'>,
  cookies: ReadonlyMap<string, string>,
): string | undefined {
  if (!('from' in source)) return inBody(body, source);
  switch (source.from) {
    case 'field':
    case 'meta':
      return inHtml(body, source.name, [source.from]);
    case 'header':
      return headerOf(headers, source.name);
    case 'cookie':
      return cookieText(cookies.get(source.name));
  }
}

/** Decodes a cookie as a page's script would. Laravel percent-encodes its token, and Python quotes values. */
export function cookieText(value: string | undefined): string | undefined {
  const bare = value?.replace(/^"(.*)"$/, '$1');
  return bare && (orUndefined(() => decodeURIComponent(bare)) ?? bare);
}

/** Describes the source for an error message. */
export function sourceName(source: KeepSource): string {
  if (!('from' in source)) return `JSON value, form field or meta tag "${source.join('.')}"`;
  const kind = { field: 'form field', meta: 'meta tag', header: 'header', cookie: 'cookie' }[source.from];
  return `${kind} "${source.name}"`;
}

function inBody(body: string, keys: readonly string[]): string | undefined {
  const data = parseJson(body);
  if (data === undefined) return inHtml(body, keys.join('.'), ['field', 'meta']);
  const value = keys.reduce<unknown>((at, key) => (at as Record<string, unknown> | undefined)?.[key], data);
  // JSON may contain a lone surrogate, which cannot be encoded in a URL.
  return typeof value === 'string' || typeof value === 'number' ? String(value).toWellFormed() : undefined;
}

export interface NamedValue {
  readonly from: 'field' | 'meta';
  readonly name: string;
  readonly value: string;
}

function inHtml(html: string, name: string, kinds: readonly NamedValue['from'][]): string | undefined {
  return namedValues(html).find((found) => found.name === name && kinds.includes(found.from))?.value;
}

/** Returns the input fields and meta tags of a page, in document order. */
export function namedValues(html: string): NamedValue[] {
  const found: NamedValue[] = [];
  const onopentag = (tag: string, { name, value = '', content = '' }: Record<string, string>): void => {
    if (name === undefined) return;
    if (tag === 'input') found.push({ from: 'field', name, value });
    if (tag === 'meta') found.push({ from: 'meta', name, value: content });
  };
  new Parser({ onopentag }).end(html);
  return found;
}
