/**
 * Ends a sticky session when the service's response says that the session is over, either with a header or by deleting
 * the session cookie. See `docs/internals/decisions/0037-the-response-ends-the-session.md`.
 *
 * HAProxy has no action that deletes a stick-table entry, and it does not replicate deletions to peers. So the entry
 * stays and is flagged as ended. The flag replicates like the entry itself, and the user's next session clears it.
 */
import { namePattern, type UserKey } from '@holdfast/sessions/protocol';

/** The variable that holds the user's stick-table key, whether or not an entry exists. */
export const STICK_KEY_VARIABLE = 'txn.pin';

/**
 * The stick-table column for the flag, which is 1 when the session has ended. A visitor, who has made only one request,
 * has the time of that request there, in seconds since the epoch. Every other user has 0.
 */
export const STORES_ENDED_FLAG = 'store gpt0';

/** The variable that holds the flag value to store with the response, if any. */
const ENDED_FLAG_VARIABLE = 'txn.ended';
/** The variable that holds the flag as the request found it. */
const FOUND_FLAG_VARIABLE = 'txn.flag';
/** The variable that holds the stick-table key of the cookie that the service sets for a new user. */
export const GIVEN_KEY_VARIABLE = 'txn.given';
/** The condition that the response starts a sticky session. */
export const STARTS_SESSION = `{ var(${ENDED_FLAG_VARIABLE}) -m int gt 1 }`;
const ENDS_SESSION = `{ var(${ENDED_FLAG_VARIABLE}) -m int 1 }`;

/** A response header that is only meant for the router. */
const HEADER = 'Holdfast-Session';

/** Returns the condition that the user's stick-table entry is flagged as ended. */
export function hasEnded(service: string): string {
  return `var(${STICK_KEY_VARIABLE}),table_gpt0(${service}),set-var(${FOUND_FLAG_VARIABLE}) -m int eq 1`;
}

/**
 * Returns the lines for a backend with sticky sessions.
 * @param isNew the condition that the user starts a new session
 */
export function endedFlagLines(service: string, key: UserKey, isNew: string): string[] {
  const orDeletes = key.kind === 'cookie' ? ` || { ${deletesCookie(key.name)} }` : '';
  // The entry is read again with the response, because the session may have ended during the request.
  const hasReturned = `{ var(${FOUND_FLAG_VARIABLE}) -m int gt 1 } { var(${STICK_KEY_VARIABLE}),table_gpt0(${service}) gt 1 }`;
  return [
    `  http-request set-var(${ENDED_FLAG_VARIABLE}) date if ${isNew}`,
    `  http-response set-var(${ENDED_FLAG_VARIABLE}) int(0) if ${hasReturned} !${STARTS_SESSION} !{ stopping }`,
    `  http-response set-var(${ENDED_FLAG_VARIABLE}) int(1) if { res.fhdr(${HEADER}) -i ended }${orDeletes}`,
    `  http-response del-header ${HEADER} if ${ENDS_SESSION}`,
    ...(key.kind === 'cookie' ? GIVEN_KEY_LINES : []),
    `  http-response track-sc0 var(${STICK_KEY_VARIABLE}) table ${service} if { var(${ENDED_FLAG_VARIABLE}) -m found }`,
    // This does nothing without a tracked entry.
    `  http-response sc-set-gpt0(0) var(${ENDED_FLAG_VARIABLE})`,
  ];
}

const IS_REPLACED = `{ var(${GIVEN_KEY_VARIABLE}) -m found } !{ var(${GIVEN_KEY_VARIABLE}),strcmp(${STICK_KEY_VARIABLE}) eq 0 }`;
/** If the service replaces a new user's cookie, only the new value has an entry, so that one gets the flag. */
const GIVEN_KEY_LINES = [
  `  http-response set-var(${ENDED_FLAG_VARIABLE}) date if ${IS_REPLACED}`,
  `  http-response set-var(${STICK_KEY_VARIABLE}) var(${GIVEN_KEY_VARIABLE}) if ${IS_REPLACED}`,
];

/**
 * Returns the filter for the entries of ended sessions, and of the visitors who came until then.
 * @param until in ms since the epoch
 */
export function dispensableEntries(until: number): string {
  return `data.gpt0 gt 0 data.gpt0 le ${Math.floor(until / 1_000)}`;
}

/** Returns whether a line of `show table` is an entry whose session has not ended. */
export function isLiveEntry(entry: string): boolean {
  return entry.startsWith('0x') && !/\bgpt0=1\b/.test(entry);
}

/** Returns the condition, without its braces, that a response deletes the cookie. */
export function deletesCookie(cookie: string): string {
  return `res.fhdr(set-cookie) -m reg '${deletion(cookie)}'`;
}

/**
 * Matches a `Set-Cookie` that deletes the cookie: its max-age is zero or negative, or it expired in the last century.
 */
function deletion(cookie: string): string {
  const noTime = `${anyCase('max-age')} *= *(0+|-[0-9]+) *(;|$)`;
  const longAgo = `${anyCase('expires')} *=[^;]*[ -]19[0-9][0-9] `;
  return `^ *${namePattern(cookie)} *=.*; *(${noTime}|${longAgo})`;
}

function anyCase(word: string): string {
  return word.replaceAll(/[a-z]/g, (letter) => `[${letter.toUpperCase()}${letter}]`);
}
