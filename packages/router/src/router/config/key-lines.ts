/** The HAProxy rules that find a request's user key. An instance finds it with the same patterns, in @holdfast/sessions. */
import { keyPattern, namePattern, UNQUOTE, type UserKey } from '@holdfast/sessions/protocol';
import { assignLines } from './assigned-cookie.ts';
import { DECODE, decodingRules } from './percent-decoding.ts';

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
  const { text, is, not, value, causes, isForm } = keyPattern(key);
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
  const value = String.raw`res.hdrs,regsub("^${line}set-cookie: *${namePattern(cookie)} *= *([^;\r]*[^; \r])${line}$","\2"),${UNQUOTE}`;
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
