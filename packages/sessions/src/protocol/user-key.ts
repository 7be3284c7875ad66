/**
 * Extracts a request's user key in two ways: as HAProxy rules, and in Node. Both find the same bytes, or both find none
 * and the router responds with 400.
 *
 * A key that two parsers could read differently is rejected: one that is repeated or empty, a parameter name in another
 * spelling, `.` or `..` in a path, or an encoded slash before the segment's end. Percent-encoding is decoded, so that
 * two spellings are one user. Headers have no encoding, and are used verbatim.
 */
import type { UserKey } from './options.ts';
import { assignLines, plain } from './assigned-cookie.ts';
import { DECODE, decoded, decodingRules } from './percent-decoding.ts';

/** The HAProxy rules with which a backend finds a request's user. */
export interface KeyLines {
  /** The backend's lines that must come before any use of the key. */
  readonly rules: readonly string[];
  /** A sample expression, without spaces, for the key's bytes. */
  readonly key: string;
  /** The conditions that all hold if the request has a valid key. */
  readonly condition: string;
  /** The reasons for rejecting a request. The first whose condition holds applies, and the last has no condition. */
  readonly refusals: readonly Refusal[];
}

export interface Refusal {
  readonly cause: string;
  readonly condition?: string;
}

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

/** The HAProxy variable that holds any key other than a header. */
const USER = 'var(txn.user)';
/** The variable that holds that key before it is decoded. */
const ENCODED = 'txn.encoded_user';

/** Returns the rules for a backend. The key's name must have passed the schema. */
export function keyLines(key: UserKey): KeyLines {
  if (key.kind === 'header') {
    // `req.fhdr` returns the whole header, whereas `req.hdr` would split it at commas.
    const value = `req.fhdr(${key.name})`;
    const condition = `{ req.fhdr_cnt(${key.name}) eq 1 } { ${value},length gt 0 }`;
    const refusals = [
      { cause: 'The header is missing.', condition: `{ req.fhdr_cnt(${key.name}) eq 0 }` },
      { cause: 'The header is there more than once.', condition: `{ req.fhdr_cnt(${key.name}) gt 1 }` },
      { cause: 'The header is empty.' },
    ];
    return { rules: [], key: value, condition, refusals };
  }
  const { text, is, not, value, causes, isForm } = placeOf(key);
  const matches = `{ ${text} -m reg '${is}' }`;
  const isRefused = `{ ${text} -m reg '${not}' }`;
  const found = `${matches} !${isRefused}`;
  const named = {
    // `concat()` makes a copy, because in `use-server` HAProxy 2.6 finds no server by a hash of the variable itself.
    key: `${USER},concat()`,
    condition: `{ ${USER},length gt 0 }`,
  };
  const ambiguous = { cause: causes.not, condition: isRefused };
  const decoding = decodingRules(ENCODED, 'txn.user', isForm);
  if (key.kind === 'cookie')
    return {
      ...named,
      rules: [
        ...(key.assign ? assignLines(key.name) : []),
        `http-request set-var(${ENCODED}) '${value}' if { req.fhdr_cnt(cookie) eq 1 } ${found}`,
        // This value stays if decoding fails.
        `http-request set-var(txn.user) var(${ENCODED})`,
        ...decoding,
      ],
      refusals: [
        { cause: 'The request has more than one Cookie header.', condition: '{ req.fhdr_cnt(cookie) gt 1 }' },
        ambiguous,
        { cause: causes.is },
      ],
    };
  return {
    ...named,
    rules: [`http-request set-var(${ENCODED}) '${value}' if ${found}`, ...decoding],
    refusals: [
      ambiguous,
      { cause: 'Its percent-encoding is broken.', condition: matches },
      { cause: causes.is },
    ],
  };
}

/**
 * Returns HAProxy's expressions for the key that a response sets as a cookie. The first that has a value applies.
 * `res.cook` is not used, because it would end the value at a comma.
 */
export function keysSetBy(cookie: string): string[] {
  const line = String.raw`([^\n]*\n)*`;
  const value = String.raw`res.hdrs,regsub("^${line}set-cookie: *${plain(cookie)} *= *([^;\r]*[^; \r])${line}$","\2"),${UNQUOTE}`;
  return [`${value},${DECODE}`, value];
}

/** Describes the required key, for the response to a request without one. */
export function keyNeeded(key: UserKey): string {
  switch (key.kind) {
    case 'header':
      return `the header "${key.name}": send it once, with a value`;
    case 'cookie':
      return (
        `the cookie "${key.name}": send it once, with a value` +
        (key.assign ? '' : ' (if the service itself sets it, its key in the file needs assign: true)')
      );
    case 'query':
      return `the parameter "${key.name}": give it once, with a value`;
    case 'path':
      return `segment ${key.segment} of the path: leave none empty`;
  }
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
  const { is, not, isForm } = placeOf(key);
  const text = textOf(key, request);
  if (text === undefined || new RegExp(not).test(text)) return undefined;
  const encoded = new RegExp(is).exec(text)?.[2];
  if (encoded === undefined) return undefined;
  return key.kind === 'cookie' ? cookieKey(encoded) : decoded(encoded, isForm);
}

const UNQUOTE = String.raw`regsub("^\"(.*)\"$","\1")`;

/** Strips surrounding quotes. A bare `%` is kept, because not every framework percent-encodes. */
function cookieKey(value: string): Buffer | undefined {
  const bare = value.replace(/^"(.*)"$/, '$1');
  return bare === '' ? undefined : (decoded(bare, false) ?? Buffer.from(bare, 'latin1'));
}

function placeOf(key: Exclude<UserKey, { kind: 'header' }>): KeyPattern {
  switch (key.kind) {
    case 'cookie':
      return cookiePlace(key.name);
    case 'query':
      return queryPlace(key.name);
    case 'path':
      return pathPlace(key.segment);
  }
}

/**
 * Follows RFC 6265: the value extends to the next `;`, as a browser stores it. HAProxy's `req.cook` follows RFC 2965,
 * and loses a cookie that comes after a comma or a quote.
 */
function cookiePlace(cookie: string): KeyPattern {
  const name = ` *${plain(cookie)} *=`;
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
function queryPlace(parameter: string): KeyPattern {
  const name = anySpelling(parameter);
  return {
    text: 'query',
    is: `(^|&)${plain(parameter)}=([^&;]+)(&|$)`,
    not: `(^|[&;])${name}([=&;].*[&;]|[&;])${name}([=&;]|$)`,
    value: String.raw`query,regsub("^(.*&)?${plain(parameter)}=([^&]+).*$","\2")`,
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
function pathPlace(segment: number): KeyPattern {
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
    return `(${plain(character)}|%${high}${lowDigit})`;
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
