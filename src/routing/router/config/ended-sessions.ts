/**
 * Ends a user's pin when the service's own answer says that the session is over: by a header, or by deleting the
 * cookie that names the user. Why so is in `docs/decisions/0037-the-response-ends-the-session.md`.
 *
 * HAProxy has no action that removes an entry of a stick table, and teaches no other router that one was removed. So
 * the entry stays and is marked, which is taught like the pin itself; the next session takes the mark away.
 */
import type { UserKey } from '../../../app/model.ts';
import { plain } from '../../../protocol/assigned-cookie.ts';

/** Variable that has the key of the user's pin, whether there is one or not. */
export const PIN = 'txn.pin';

/** What the stick table of pins stores for the mark, which is 1 when the session has ended. */
export const STORES_MARK = 'store gpt0';

/** Variable that has the mark which the answer is to set, if any. */
const MARK = 'txn.ended';
/** Holds when the user is to be pinned with the answer. */
export const BEGINS = `{ var(${MARK}) -m int 0 }`;
const ENDS = `{ var(${MARK}) -m int 1 }`;

/** Header of an answer that is for the router alone. */
const HEADER = 'Holdfast-Session';

/** What is asked of the user's entry: whether the session that it stood for has ended. */
export function hasEnded(service: string): string {
  return `var(${PIN}),table_gpt0(${service}) eq 1`;
}

/** For the backend of a service with pins. @param isNew condition for a user who is to be pinned */
export function markLines(service: string, key: UserKey, isNew: string): string[] {
  const orDeletes = key.kind === 'cookie' ? ` || { ${deletes(key.name)} }` : '';
  return [
    `  http-request set-var(${MARK}) int(0) if ${isNew}`,
    `  http-response set-var(${MARK}) int(1) if { res.fhdr(${HEADER}) -i ended }${orDeletes}`,
    `  http-response del-header ${HEADER} if ${ENDS}`,
    `  http-response track-sc0 var(${PIN}) table ${service} if { var(${MARK}) -m found }`,
    // Without a tracked entry it does nothing.
    `  http-response sc-set-gpt0(0) var(${MARK})`,
  ];
}

/** Whether a line of `show table` is the pin of a session that has not ended. */
export function isHeld(entry: string): boolean {
  return entry.startsWith('0x') && !/\bgpt0=1\b/.test(entry);
}

/** What holds, in braces, for an answer that deletes the cookie. */
export function deletes(cookie: string): string {
  return `res.fhdr(set-cookie) -m reg '${deletion(cookie)}'`;
}

/** Matches the `Set-Cookie` by which a browser forgets the cookie: it lives for no time, or ended in the last century. */
function deletion(cookie: string): string {
  const noTime = `${anyCase('max-age')} *= *(0+|-[0-9]+) *(;|$)`;
  const longAgo = `${anyCase('expires')} *=[^;]*[ -]19[0-9][0-9] `;
  return `^ *${plain(cookie)} *=.*; *(${noTime}|${longAgo})`;
}

function anyCase(word: string): string {
  return word.replaceAll(/[a-z]/g, (letter) => `[${letter.toUpperCase()}${letter}]`);
}
