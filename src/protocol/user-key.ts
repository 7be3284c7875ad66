/**
 * What names the user of a request, told twice: as lines for HAProxy, and for a request in Node. Both find the
 * same bytes, or both find none and the router answers 400.
 *
 * A request that could name two users to two readers names none: what is repeated, empty or ambiguous
 * (the parameter's name in another spelling, `.` and `..` in a path, a slash in disguise before the segment's
 * end) is refused. Percent-encoding is taken away, so that two spellings of one user are one user; a
 * header is taken as it is, since headers know no encoding.
 */
import type { UserKey } from '../app/model.ts';
import { assignLines, plain } from './assigned-cookie.ts';

/** How a backend finds the user of a request. */
export interface KeyLines {
  /** Lines of the backend, before all that use the key. */
  readonly rules: readonly string[];
  /** A sample expression without spaces: the bytes of the key. */
  readonly key: string;
  /** Conditions that all hold when the request names a user. */
  readonly condition: string;
  /** Why a request names no user: the first whose condition holds is the cause, and the last has none. */
  readonly refusals: readonly Refusal[];
}

export interface Refusal {
  readonly cause: string;
  readonly condition?: string;
}

/** The part of Node's `IncomingMessage` that can name a user. */
export interface KeyedRequest {
  readonly url?: string | undefined;
  /** Names and values in turns, one character a byte. */
  readonly rawHeaders: readonly string[];
}

/** A key inside a text, by regular expressions that mean the same to HAProxy and Node. */
interface Place {
  /** HAProxy's name for the text. */
  readonly text: string;
  /** Matches a text that has the key, whose second group it is, still encoded. */
  readonly is: string;
  /** Matches a text that is refused nevertheless. */
  readonly not: string;
  /** HAProxy's expression for the key, still encoded; of a text that is not refused. */
  readonly value: string;
  /** What to say if `not` matches, and if `is` does not. */
  readonly causes: { readonly not: string; readonly is: string };
  /** Whether `+` is a space, as in forms. */
  readonly isForm: boolean;
}

/** The variable that holds the user, where the user is not named by a header. */
const USER = 'var(txn.user)';

/** The lines for a backend whose users are named by `key`; names are as the schema has them. */
export function keyLines(key: UserKey): KeyLines {
  if (key.kind === 'header') {
    // The whole header: `req.hdr` would cut it at commas.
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
  const [matches, isRefused] = [`{ ${text} -m reg '${is}' }`, `{ ${text} -m reg '${not}' }`];
  const found = `${matches} !${isRefused}`;
  const named = {
    // A copy: in `use-server`, HAProxy 2.6 finds no server by a hash of the variable itself.
    key: `${USER},concat()`,
    condition: `{ ${USER},length gt 0 }`,
  };
  const ambiguous = { cause: causes.not, condition: isRefused };
  if (key.kind === 'cookie')
    return {
      ...named,
      rules: [
        ...(key.assign ? assignLines(key.name) : []),
        `http-request set-var(txn.user) '${value}' if { req.fhdr_cnt(cookie) eq 1 } ${found}`,
        // Where the decoding fails, the variable keeps its value.
        `http-request set-var(txn.user) ${USER},url_dec`,
      ],
      refusals: [
        { cause: 'The request has more than one Cookie header.', condition: '{ req.fhdr_cnt(cookie) gt 1 }' },
        ambiguous,
        { cause: causes.is },
      ],
    };
  return {
    ...named,
    rules: [`http-request set-var(txn.user) '${value},url_dec(${Number(isForm)})' if ${found}`],
    refusals: [
      ambiguous,
      { cause: 'Its percent-encoding is broken.', condition: matches },
      { cause: causes.is },
    ],
  };
}

/**
 * HAProxy's expressions for the key that a response gives to the user by setting the cookie. The first that has a value
 * counts. `res.cook` would end the value at a comma.
 */
export function keysSetBy(cookie: string): string[] {
  const line = String.raw`([^\n]*\n)*`;
  const value = String.raw`res.hdrs,regsub("^${line}set-cookie: *${plain(cookie)} *= *([^;\r]*[^; \r])${line}$","\2"),${UNQUOTE}`;
  return [`${value},url_dec`, value];
}

/** What a request must have, in words for whoever sent one without. */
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
 * The bytes that name the user of `request`; undefined when it names none. The router has refused such a
 * request, unless it came another way.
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

/** Quotes around a value are no part of it. Not every framework percent-encodes, so a bare `%` is taken as it is. */
function cookieKey(value: string): Buffer | undefined {
  const bare = value.replace(/^"(.*)"$/, '$1');
  return bare === '' ? undefined : (decoded(bare, false) ?? Buffer.from(bare, 'latin1'));
}

function placeOf(key: Exclude<UserKey, { kind: 'header' }>): Place {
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
 * As RFC 6265 has it, where HAProxy's own `req.cook` goes by RFC 2965 and loses a cookie that stands behind
 * a comma or a quote. The value is all up to the next `;`, as a browser stores it.
 */
function cookiePlace(cookie: string): Place {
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
 * As the URL Standard has it, where HAProxy's own `url_param` ends a parameter at `;` and `?` too. Some readers
 * do so at `;`: what that would change is refused.
 */
function queryPlace(parameter: string): Place {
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
 * None of the segments up to the key may be empty, or have a slash in disguise. Nothing behind it may lead
 * back to before it: to a URL parser a backslash is a slash.
 */
function pathPlace(segment: number): Place {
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

/** A pattern for the name with any of its characters percent-encoded. */
function anySpelling(name: string): string {
  return Array.from(name, (character) => {
    const [high = '', low = ''] = Buffer.from(character).toString('hex');
    const lowDigit = /\d/.test(low) ? low : `[${low.toUpperCase()}${low}]`;
    return `(${plain(character)}|%${high}${lowDigit})`;
  }).join('');
}

/** The text that the key is part of, as HAProxy has it; undefined when there is none, or more than one. */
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

/** As HAProxy's `url_dec`; undefined where an encoding is broken. */
function decoded(encoded: string, isForm: boolean): Buffer | undefined {
  const spaced = isForm ? encoded.replaceAll('+', ' ') : encoded;
  if (/%(?![0-9A-Fa-f]{2})/.test(spaced)) return undefined;
  const bytes = spaced.replaceAll(/%(..)/g, (_, hex: string) =>
    String.fromCodePoint(Number.parseInt(hex, 16)),
  );
  return Buffer.from(bytes, 'latin1');
}
