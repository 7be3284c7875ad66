/**
 * Finds a request's user key. The router's HAProxy rules are built from the same patterns, so the router and an instance
 * find the same bytes, or both find none and the router responds with 400.
 *
 * A key that two parsers could read differently is rejected: one that is repeated or empty, a parameter name in another
 * spelling, `.` or `..` in a path, or an encoded slash before the segment's end. Percent-encoding is decoded, so that
 * two spellings are one user. Headers have no encoding, and are used verbatim.
 */
import type { UserKey } from './options.ts';

/** The part of Node's `IncomingMessage` that can contain a user key. */
export interface KeyedRequest {
  readonly url?: string | undefined;
  /** Alternating names and values, with one character per byte. */
  readonly rawHeaders: readonly string[];
}

/** How to find a key in some text, with regular expressions that mean the same in HAProxy and Node. */
interface KeyPattern {
  /** HAProxy's sample fetch for the text. */
  readonly text: string;
  /** Matches a text that contains the key. The second group is the key, still encoded. */
  readonly is: string;
  /** Matches a text that is rejected even so. */
  readonly not: string;
  /** HAProxy's expression for the encoded key of an accepted text. */
  readonly value: string;
  /** The messages for when `not` matches, and for when `is` does not. */
  readonly causes: { readonly not: string; readonly is: string };
  /** Whether `+` is a space, as in forms. */
  readonly isForm: boolean;
}

/**
 * Returns the bytes of a request's user key, or undefined if it has none. The router rejects such requests, so they can
 * only arrive directly.
 */
export function userKeyOf(key: UserKey, request: KeyedRequest): Buffer | undefined {
  if (key.kind === 'header') {
    const [value = '', ...others] = headers(request, key.name);
    return value === '' || others.length > 0 ? undefined : Buffer.from(value, 'latin1');
  }
  const { is, not, isForm } = keyPattern(key);
  const text = textOf(key, request);
  if (text === undefined || new RegExp(not).test(text)) return undefined;
  const encoded = new RegExp(is).exec(text)?.[2];
  if (encoded === undefined) return undefined;
  return key.kind === 'cookie' ? cookieKey(encoded) : decoded(encoded, isForm);
}

/** HAProxy's converter that strips the quotes around a cookie's value. */
export const UNQUOTE = String.raw`regsub("^\"(.*)\"$","\1")`;

/** Strips surrounding quotes. A bare `%` is kept, because not every framework percent-encodes. */
function cookieKey(value: string): Buffer | undefined {
  const bare = value.replace(/^"(.*)"$/, '$1');
  return bare === '' ? undefined : (decoded(bare, false) ?? Buffer.from(bare, 'latin1'));
}

/** Returns how to find a key that is not a whole header. The router builds its rules from the same patterns. */
export function keyPattern(key: Exclude<UserKey, { kind: 'header' }>): KeyPattern {
  switch (key.kind) {
    case 'cookie':
      return cookiePattern(key.name);
    case 'query':
      return queryPattern(key.name);
    case 'path':
      return pathPattern(key.segment);
  }
}

/**
 * Follows RFC 6265: the value extends to the next `;`, as a browser stores it. HAProxy's `req.cook` follows RFC 2965,
 * and loses a cookie that comes after a comma or a quote.
 */
function cookiePattern(cookie: string): KeyPattern {
  const name = ` *${namePattern(cookie)} *=`;
  return {
    text: 'req.fhdr(cookie)',
    is: `(^|;)${name} *([^; ]([^;]*[^; ])?) *(;|$)`,
    not: `(^|;)${name}(.*;)?${name}`,
    value: String.raw`req.fhdr(cookie),regsub("^(.*;)?${name} *([^;]*[^; ]).*$","\2"),${UNQUOTE}`,
    causes: {
      not: 'The cookie is there more than once. A browser does that if it was set with different Path or Domain attributes.',
      is: 'The cookie is missing or empty.',
    },
    isForm: false,
  };
}

/**
 * Follows the URL Standard, whereas HAProxy's `url_param` also ends a parameter at `;` and `?`. Some parsers split at
 * `;`, so a query for which that matters is rejected.
 */
function queryPattern(parameter: string): KeyPattern {
  const name = anySpelling(parameter);
  return {
    text: 'query',
    is: `(^|&)${namePattern(parameter)}=([^&;]+)(&|$)`,
    not: `(^|[&;])${name}([=&;].*[&;]|[&;])${name}([=&;]|$)`,
    value: String.raw`query,regsub("^(.*&)?${namePattern(parameter)}=([^&]+).*$","\2")`,
    causes: {
      not: 'The parameter is there more than once.',
      is: 'The parameter is missing or empty, has a percent-encoded name, or has a ";" that is not written as %3B.',
    },
    isForm: true,
  };
}

/**
 * No segment up to the key may be empty or contain an encoded slash. Nothing after it may lead back up the path, and
 * URL parsers treat a backslash as a slash.
 */
function pathPattern(segment: number): KeyPattern {
  const dots = '/([.]|%2[Ee]){1,2}(/|$)';
  const disguised = `^(/[^/]*){1,${segment}}%(2[Ff]|5[Cc])`;
  return {
    text: 'path',
    is: `^(/[^/]+){${segment - 1}}/([^/]+)(/|$)`,
    not: String.raw`${dots}|[\\]|${disguised}`,
    value: `path,field(${segment + 1},/)`,
    causes: {
      not: 'The path has a segment "." or "..", a backslash, or an encoded slash in or before that segment.',
      is: 'That segment, or one before it, is missing or empty.',
    },
    isForm: false,
  };
}

/** Returns a pattern that matches the name with any of its characters percent-encoded. */
function anySpelling(name: string): string {
  return Array.from(name, (character) => {
    const [high = '', low = ''] = Buffer.from(character).toString('hex');
    const lowDigit = /\d/.test(low) ? low : `[${low.toUpperCase()}${low}]`;
    return `(${namePattern(character)}|%${high}${lowDigit})`;
  }).join('');
}

/** Returns the text that contains the key, as HAProxy sees it, or undefined unless there is exactly one. */
function textOf(key: UserKey, request: KeyedRequest): string | undefined {
  if (key.kind === 'cookie') {
    const cookies = headers(request, 'cookie');
    return cookies.length === 1 ? cookies[0] : undefined;
  }
  const target = /^([A-Za-z][A-Za-z0-9+.-]*:\/\/[^/?]*)?([^?]*)(\?(.*))?$/s.exec(request.url ?? '');
  return key.kind === 'path' ? target?.[2] : target?.[4];
}

function headers({ rawHeaders }: KeyedRequest, name: string): string[] {
  return rawHeaders.filter((_, at) => at % 2 === 1 && rawHeaders[at - 1]?.toLowerCase() === name);
}

/** Returns a regular expression for a name that contains only letters, digits, `-`, `_` and `.`. */
export function namePattern(name: string): string {
  return name.replaceAll('.', '[.]');
}

/** Returns undefined for invalid percent-encoding. The router's decoding rules must give the same result. */
function decoded(encoded: string, isForm: boolean): Buffer | undefined {
  const spaced = isForm ? encoded.replaceAll('+', ' ') : encoded;
  if (/%(?![0-9A-Fa-f]{2})/.test(spaced)) return undefined;
  const bytes = spaced.replaceAll(/%(..)/g, (_, hex: string) =>
    String.fromCodePoint(Number.parseInt(hex, 16)),
  );
  return Buffer.from(bytes, 'latin1');
}
