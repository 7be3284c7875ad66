/** Splits the entries of an archive into the login, the user's activity, and the logout. Pure. */
import { parseCookie } from '../generator/cookie.ts';
import { responseHeaders, isRedirect, type ArchiveEntry } from './archive-entries.ts';

export interface Visit {
  /** The requests up to and including the login. It is empty if no login was found. */
  readonly start: readonly ArchiveEntry[];
  readonly steps: readonly ArchiveEntry[];
  readonly end: readonly ArchiveEntry[];
}

const SAFE = new Set(['GET', 'HEAD', 'OPTIONS']);
/** Logouts are also recognised by path, because some applications clear no cookie and some archives have no cookies. */
const LOG_OUT = /\/(?:log|sign)[-_]?(?:out|off)(?:\.\w+|\/)?$/i;

export function visitOf(entries: readonly ArchiveEntry[]): Visit {
  // The first match is the login. With rolling cookies, every later change sets a cookie too.
  const at = entries.findIndex(isLogIn);
  const later = entries.slice(at + 1);
  const session = sessionCookies(entries[at], later[0]);
  const isLogOut = (entry: ArchiveEntry): boolean =>
    isNamedLogOut(entry) || cookiesOf(entry).cleared.some((name) => session.includes(name));
  const steps: ArchiveEntry[] = [];
  // Requests made while logged out are not typical of logged-in users.
  let isOut = false;
  for (const entry of later)
    if (isLogOut(entry)) isOut = at >= 0;
    else if (isOut) isOut = !isLogIn(entry);
    else steps.push(entry);
  return {
    start: entries.slice(0, at + 1).filter((entry) => !isNamedLogOut(entry)),
    steps,
    end: later.filter(isLogOut).slice(0, 1),
  };
}

/** A login is an unsafe request whose response sets a cookie. */
function isLogIn(entry: ArchiveEntry): boolean {
  return !SAFE.has(entry.request.method) && cookiesOf(entry).set.length > 0 && !isNamedLogOut(entry);
}

function isNamedLogOut({ request: { method, url } }: ArchiveEntry): boolean {
  return method !== 'OPTIONS' && LOG_OUT.test(new URL(url).pathname);
}

/** A cookie that the page after the login clears was only a flash message. */
function sessionCookies(logIn: ArchiveEntry | undefined, next: ArchiveEntry | undefined): string[] {
  if (logIn === undefined) return [];
  const isLedTo = next?.request.method === 'GET' && isRedirect(logIn);
  const messages = isLedTo ? cookiesOf(next).cleared : [];
  return cookiesOf(logIn).set.filter((name) => !messages.includes(name));
}

/** Returns the cookie names by their last Set-Cookie header, so one that is cleared and set again counts as set. */
function cookiesOf(entry: ArchiveEntry): { readonly set: string[]; readonly cleared: string[] } {
  const cookies = responseHeaders(entry, 'set-cookie').map(parseCookie);
  const values = new Map(cookies.map(({ name, value }) => [name, value]));
  const names = [...values.keys()];
  return {
    set: names.filter((name) => values.get(name) !== undefined),
    cleared: names.filter((name) => values.get(name) === undefined),
  };
}
