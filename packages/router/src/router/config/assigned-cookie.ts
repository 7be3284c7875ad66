/**
 * The HAProxy rules that assign a cookie to a browser without one.
 *
 * A page often sends several requests in parallel, and each would get its own cookie. So the response with the page
 * reserves a value in a second cookie. All of those requests carry it, and the first response removes it. The page's
 * response must not set the real cookie: the browser may have one that it did not send for the page (another `Path`, or
 * `SameSite=Strict`), which would be overwritten or duplicated. For the same reason, a request from another site only reserves
 * a value.
 */
import { namePattern } from '@holdfast/sessions/protocol';

const ASSIGNED = 'var(txn.assigned)';
const IS_ASSIGNED = `{ ${ASSIGNED} -m found }`;
const IS_RESERVED = '{ var(txn.reserved) -m found }';
/** The condition that the browser may have the cookie, although it has not sent it. */
export const IS_WITHHELD = '{ var(txn.withheld) -m found }';
/** The criterion of an ACL that the key was made up for this request, so that nobody has a session under it. */
export const IS_FRESH = 'var(txn.fresh) -m found';
const ATTRIBUTES = 'Path=/; HttpOnly; SameSite=Lax';
const UUID = '[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}';

/** Whether a cookie with this name only reserves a value, or records a route or a canary's version, and identifies no session. */
export function isRouterCookie(cookie: string): boolean {
  return /^(?:__\w+-)?holdfast\..+\.(next|route|version)$/.test(cookie);
}

/**
 * Returns the name of a cookie that accompanies the real one. It neither begins nor ends with the real name, because sloppy parsers would
 * match that. A prefix such as `__Host-` stays in front, so that it protects both.
 */
export function companionOf(cookie: string, purpose: 'next' | 'route'): string {
  return `${cookie.replace(/^(?:__(?:Host|Secure)-)?/i, '$&holdfast.')}.${purpose}`;
}

function reservationOf(cookie: string): string {
  return companionOf(cookie, 'next');
}

/** Without Sec-Fetch-Site, any form may have come from another site. */
function withheldLines(): string[] {
  const isForm = '!METH_GET { req.fhdr(origin) -m found } { req.fhdr(accept) -m beg text/html }';
  return [
    '{ req.fhdr(sec-fetch-site) -m str cross-site }',
    `!{ req.fhdr(sec-fetch-site) -m found } ${isForm} !${IS_RESERVED}`,
  ].map((condition) => `http-request set-var(txn.withheld) bool(true) if ${IS_ASSIGNED} ${condition}`);
}

/**
 * Returns the rules for the service that the cookie routes to. The value has 122 random bits, and the service sees it
 * as if the browser had sent it. It is a session cookie, and shared caches must not store it.
 */
export function assignLines(cookie: string): string[] {
  const withoutEmpty = String.raw`req.fhdr(cookie),regsub("(^|;)( *${namePattern(cookie)} *= *(\"\" *)?(;|$))+",";",g)`;
  const reserved = String.raw`req.fhdr(cookie),regsub("^(.*;)? *${namePattern(reservationOf(cookie))}=(${UUID}) *(;.*)?$","\2")`;
  const given = `${IS_ASSIGNED} !{ res.cook(${cookie}) -m found }`;
  const isSpent = '{ var(txn.spent) -m found }';
  const value = `=%[${ASSIGNED}]; ${ATTRIBUTES}%[var(txn.secure)]`;
  return [
    `http-request set-var(txn.assigned) uuid() if { req.fhdr_cnt(cookie) le 1 } !${hasValue(cookie)}`,
    `http-request set-var(txn.reserved) '${reserved}' if ${IS_ASSIGNED} ${hasReservation(cookie)}`,
    'http-request set-var(txn.assigned) var(txn.reserved) if { var(txn.reserved) -m found }',
    ...withheldLines(),
    `http-request set-var(txn.fresh) bool(true) if ${IS_ASSIGNED} !${IS_RESERVED} !${IS_WITHHELD}`,
    `http-request set-var(txn.spent) bool(true) if { req.cook(${reservationOf(cookie)}) -m found } !${IS_WITHHELD}`,
    ...secureLines(IS_ASSIGNED),
    ...secureLines(isSpent),
    `http-request set-header Cookie '%[${withoutEmpty}]; ${cookie}=%[${ASSIGNED}]' if ${IS_ASSIGNED} { req.fhdr_cnt(cookie) eq 1 }`,
    `http-request add-header Cookie '${cookie}=%[${ASSIGNED}]' if ${IS_ASSIGNED} { req.fhdr_cnt(cookie) eq 0 }`,
    `http-response add-header Cache-Control private if ${given}`,
    `http-response add-header Set-Cookie '${reservationOf(cookie)}${value}' if ${given} ${IS_WITHHELD}`,
    `http-response add-header Set-Cookie '${cookie}${value}' if ${given} !${IS_WITHHELD}`,
    // The session after a logout must not get the same value again.
    `http-response add-header Set-Cookie '${reservationOf(cookie)}=; Max-Age=0; ${ATTRIBUTES}%[var(txn.secure)]' if ${isSpent} || ${IS_RESERVED} ${IS_WITHHELD} { res.cook(${cookie}) -m found }`,
  ];
}

/**
 * Returns the rules for every other service, since any of them may serve the page. They skip a page's assets, which
 * load in parallel, and responses that a shared cache may reuse, which would give many browsers one session.
 */
export function reserveLines(cookies: readonly string[]): string[] {
  if (cookies.length === 0) return [];
  const variable = (at: number): string => `txn.reserves_${at}`;
  return [
    'acl is_page req.fhdr(sec-fetch-dest) -m str document iframe',
    'acl is_page req.fhdr_cnt(sec-fetch-dest) eq 0',
    ...cookies.flatMap((cookie, at) => {
      const reserves = `{ var(${variable(at)}) -m found }`;
      // After a reload, the new worker may already have handled this request.
      const isReserved = `{ res.cook(${reservationOf(cookie)}) -m found }`;
      return [
        `http-request set-var(${variable(at)}) uuid() if !${hasValue(cookie)} { method GET } is_page !${hasReservation(cookie)}`,
        ...secureLines(reserves),
        ...[...NO_RESERVATION, isReserved].map(
          (why) => `http-response unset-var(${variable(at)}) if ${reserves} ${why}`,
        ),
        `http-response add-header Cache-Control private if ${reserves}`,
        `http-response add-header Set-Cookie '${reservationOf(cookie)}=%[var(${variable(at)})]; ${ATTRIBUTES}%[var(txn.secure)]' if ${reserves}`,
      ];
    }),
  ];
}

/** Each condition matches a response that is an asset, or that a shared cache may reuse. */
const NO_RESERVATION = [
  "{ res.fhdr(content-type) -m reg -i '^(image|font|audio|video)/|css|javascript' }",
  "{ res.hdr(cache-control) -m reg -i '^(s-maxage|max-age)=0*[1-9]' } !{ res.hdr(cache-control) -m beg -i private no-store }",
  '{ res.fhdr(expires) -m found } !{ res.fhdr(cache-control) -m found }',
  '{ res.fhdr(surrogate-control) -m found }',
  '{ res.fhdr(cdn-cache-control) -m found }',
];

/** Python writes an empty value as `""`. */
function hasValue(cookie: string): string {
  return `{ req.fhdr(cookie) -m reg '(^|;) *${namePattern(cookie)} *= *([^; "]|"[^"]|"$|"" *[^; ])' }`;
}

function hasReservation(cookie: string): string {
  return `{ req.fhdr(cookie) -m reg '(^|;) *${namePattern(reservationOf(cookie))}=${UUID} *(;|$)' }`;
}

function secureLines(condition: string): string[] {
  return ['{ ssl_fc }', '{ req.hdr(x-forwarded-proto) -i https }'].map(
    (isTls) => `http-request set-var(txn.secure) str('; Secure') if ${condition} ${isTls}`,
  );
}
