/** What the entries of an archive are to a visit: the log-in, what the user did, and the log-out. Pure. */
import { parseCookie } from '../cookie.ts';
import { answered, isRedirect, type Entry } from './archive-entries.ts';

export interface Visit {
  /** Up to the log-in, and with it; none if there is no log-in to be seen. */
  readonly start: readonly Entry[];
  readonly steps: readonly Entry[];
  readonly end: readonly Entry[];
}

const SAFE = new Set(['GET', 'HEAD', 'OPTIONS']);
/** Some applications give a new cookie at the log-out and clear none, and some archives have no cookies. */
const LOG_OUT = /\/(?:log|sign)[-_]?(?:out|off)(?:\.\w+|\/)?$/i;

export function visitOf(entries: readonly Entry[]): Visit {
  // The first: where cookies roll, each later change sets one, too.
  const at = entries.findIndex(isLogIn);
  const later = entries.slice(at + 1);
  const session = sessionCookies(entries[at], later[0]);
  const isLogOut = (entry: Entry): boolean =>
    isNamedLogOut(entry) || cookiesOf(entry).cleared.some((name) => session.includes(name));
  const steps: Entry[] = [];
  // What she did while she was logged out is not what users do who are logged in.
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

/** It changes something, and the user is another one from then on. */
function isLogIn(entry: Entry): boolean {
  return !SAFE.has(entry.request.method) && cookiesOf(entry).set.length > 0 && !isNamedLogOut(entry);
}

function isNamedLogOut({ request: { method, url } }: Entry): boolean {
  return method !== 'OPTIONS' && LOG_OUT.test(new URL(url).pathname);
}

/** A cookie that is cleared by the page to which the log-in leads has only carried a message. */
function sessionCookies(logIn: Entry | undefined, next: Entry | undefined): string[] {
  if (logIn === undefined) return [];
  const isLedTo = next?.request.method === 'GET' && isRedirect(logIn);
  const messages = isLedTo ? cookiesOf(next).cleared : [];
  return cookiesOf(logIn).set.filter((name) => !messages.includes(name));
}

/** Names, by the last word of the answer on each: one that is cleared and set again is set. */
function cookiesOf(entry: Entry): { readonly set: string[]; readonly cleared: string[] } {
  const cookies = answered(entry, 'set-cookie').map(parseCookie);
  const values = new Map(cookies.map(({ name, value }) => [name, value]));
  const names = [...values.keys()];
  return {
    set: names.filter((name) => values.get(name) !== undefined),
    cleared: names.filter((name) => values.get(name) === undefined),
  };
}
