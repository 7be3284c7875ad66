/** Parses a `Set-Cookie` header. Pure. */

export interface Cookie {
  readonly name: string;
  /** Undefined when the header clears the cookie. */
  readonly value: string | undefined;
}

/** Servers clear a cookie with a date far in the past, usually 1970, so no clock is needed. */
const LONG_AGO = Date.UTC(2020, 0);

export function parseCookie(header: string): Cookie {
  const [, name = '', value = ''] = /^([^=;]+)=([^;]*)/.exec(header) ?? [];
  return { name, value: value === '' || isOver(header) ? undefined : value };
}

/** Max-Age takes precedence over Expires (RFC 6265, 5.3). */
function isOver(header: string): boolean {
  const [, seconds] = /;\s*max-age=(-?\d+)\s*(?:;|$)/i.exec(header) ?? [];
  if (seconds !== undefined) return Number(seconds) <= 0;
  const [, date = ''] = /;\s*expires=([^;]*)/i.exec(header) ?? [];
  return Date.parse(date) < LONG_AGO;
}
