/**
 * Routes a request from another site, such as the return from a payment page, for which the browser withholds the user's cookie.
 * The service's own session cookie may be `SameSite=None`, so the request has to reach the user's instance.
 *
 * A second cookie, which browsers do send then, has the key of the stick-table entry. It only routes: the service never gets the
 * withheld value, so a forged request gains nothing.
 */
import type { UserKey } from '@holdfast/sessions/protocol';
import { companionOf, IS_WITHHELD } from './assigned-cookie.ts';
import { deletesCookie, STICK_KEY_VARIABLE } from './ended-sessions.ts';
import { keysSetBy } from './key-lines.ts';

/** Browsers accept such a cookie only over HTTPS and from localhost, which is also where they send Sec-Fetch-Site. */
const ATTRIBUTES = 'Path=/; HttpOnly; SameSite=None; Secure';

/**
 * These lines must follow the one that sets the stick-table key.
 * @param digest the converters that turn a user key into that of its entry
 */
export function crossSiteLines(key: UserKey, digest: string): string[] {
  if (key.kind !== 'cookie' || !key.assign) return [];
  const cookie = companionOf(key.name, 'route');
  const setsKey = `{ var(txn.secure_context) -m found } { res.cook(${key.name}) -m found } !{ ${deletesCookie(key.name)} }`;
  const hasRoute = '{ var(txn.route_key) -m found }';
  return [
    `  http-request set-var(${STICK_KEY_VARIABLE}) req.cook(${cookie}) if ${IS_WITHHELD} { req.cook(${cookie}) -m reg '^[0-9A-F]{16}$' }`,
    '  http-request set-var(txn.secure_context) bool(true) if { req.fhdr(sec-fetch-site) -m found }',
    ...keysSetBy(key.name).map(
      (value) => `  http-response set-var(txn.route_key) '${value},${digest}' if ${setsKey} !${hasRoute}`,
    ),
    `  http-response add-header Set-Cookie '${cookie}=%[var(txn.route_key)]; ${ATTRIBUTES}' if ${hasRoute}`,
  ];
}
