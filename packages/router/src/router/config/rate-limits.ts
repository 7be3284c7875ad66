/**
 * Limits the requests of each client. Each limit has its own stick table, which routers do not share, because HAProxy's
 * peers overwrite each other's counters instead of adding them.
 *
 * Only admitted requests count, and an entry expires one period after the last of them. A client that waits for
 * Retry-After is therefore admitted, however often it was rejected.
 */
import { quoted } from '@holdfast/base/haproxy';
import { DECODE_LENIENTLY } from './percent-decoding.ts';
import type { RateLimit } from '../../options.ts';
import { byHost, byPath } from '../../request-match.ts';
import { HAS_ADDRESS, network } from './client-address.ts';
import { IS_OWN_HOST, isHost, pathLines, SLASHES } from './request-conditions.ts';
import type { RouterSpec } from './router-spec.ts';

/** The beginning of the tables' names. No service can have such a name. */
export const RATE_TABLE_PREFIX = 'holdfast_rate_';

/** How many clients one table remembers. A full table forgets those that were admitted longest ago. */
const CLIENTS = '100k';

const ADDRESS = 'var(txn.rate_address)';
/** One IPv6 client can choose any address of its /64 network. */
const CLIENT = `${ADDRESS},ipmask(32,64)`;
const PATH = 'var(txn.rate_path)';
const LIMIT = 'txn.rate_limit';

/**
 * Frameworks accept many spellings of one path, and none may escape its limit. Browsers resolve `.` and `..` before they
 * send a request.
 */
const PATH_LINES = [
  '  http-request set-var(txn.rate_path) path',
  `  http-request set-var(txn.rate_path) path,${DECODE_LENIENTLY} if { path -m sub % }`,
  `  http-request set-var(txn.rate_path) '${PATH},lower,regsub("${SLASHES}","/",g)'`,
  `  http-request return status 400 content-type text/plain string "The path has a segment . or ..\\n" if { ${PATH} -m reg '/[.][.]?(/|$)' }`,
];

/**
 * Returns the frontend's lines, which must follow those that set X-Forwarded-For. A request from the previous worker has
 * been counted there.
 */
export function rateLimitLines(spec: RouterSpec): string[] {
  const limits = ordered(spec);
  if (limits.length === 0) return [];
  return [
    `  http-request set-var(txn.rate_address) req.hdr_ip(x-forwarded-for,-1) if ${HAS_ADDRESS}`,
    ...(limits.every(({ path }) => path === '/') ? [] : PATH_LINES),
    ...limits.flatMap(limitLines),
    // Counter 0 belongs to the sticky sessions.
    '  http-request sc-inc-gpc0(1)',
  ];
}

/** Returns the backends that hold the tables. */
export function rateLimitSections(spec: RouterSpec): string[] {
  return ordered(spec).flatMap(({ per }, index) => [
    `backend ${RATE_TABLE_PREFIX}${index}`,
    `  stick-table type ipv6 size ${CLIENTS} expire ${per}ms store gpc0_rate(${per}ms)`,
    '',
  ]);
}

/** The longest path comes first, so that the limit of a whole host does not hide that of `/login`. */
function ordered({ rateLimits = [] }: RouterSpec): RateLimit[] {
  return rateLimits.toSorted((a, b) => byPath(a, b) || byHost(a, b));
}

/** A request for the router itself can reach a host's routes, so that host's limits apply to it too. */
function limitLines({ host, path, requests, per, except = [] }: RateLimit, index: number): string[] {
  const table = `${RATE_TABLE_PREFIX}${index}`;
  const acl = `rate_${index}`;
  const isFirst = `!{ var(${LIMIT}) -m found } ${acl}`;
  const isChosen = host === undefined ? isFirst : `${isFirst} ${isHost(host)} || ${isFirst} ${IS_OWN_HOST}`;
  const exempt = except.length === 0 ? '' : ` !${acl}_exempt`;
  const applies = `{ var(${LIMIT}) -m int ${index} }${exempt}`;
  const seconds = Math.ceil(per / 1000);
  const text = quoted(`Too many requests. Try again in ${seconds} s.\n`);
  return [
    ...pathLines(acl, { path: path.toLowerCase() }, PATH),
    ...except.map((one) => `  acl ${acl}_exempt ${ADDRESS} -m ip ${network(one)}`),
    `  http-request set-var(${LIMIT}) int(${index}) if ${isChosen}`,
    `  http-request return status 429 content-type text/plain string ${text} hdr Retry-After ${seconds} if ${applies} { ${CLIENT},table_gpc0_rate(${table}) ge ${requests} }`,
    `  http-request track-sc1 ${CLIENT} table ${table} if ${applies}`,
  ];
}
