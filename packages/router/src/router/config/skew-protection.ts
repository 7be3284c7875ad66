/**
 * Skew protection: while a service runs several versions, an asset that one of them lacks is fetched from the others. It needs
 * no cookie, so it also works behind a cache. See `docs/internals/decisions/0087-assets-from-the-other-version.md`.
 *
 * HAProxy can retry after a 404, but cannot choose the server for the retry. So it sends the request to itself, and counts the
 * attempts there. The first is routed as usual, the next ones go to one instance of each version, and the last is routed as usual
 * again, so that an asset which no version has gets the service's own response.
 *
 * Between releases the map has no versions, and then no request takes this path.
 */
import { token } from '@holdfast/base/haproxy';
import { LATENCY_TABLE } from './latency-lines.ts';
import { ASSET_ACL_LINES, IS_ASSET, IS_CODE } from './request-kinds.ts';
import { configuredHosts, hostLines, NAMED_HOST_VARIABLE } from './request-conditions.ts';
import { routeLines } from './route-lines.ts';
import type { RouterSpec } from './router-spec.ts';

/** One instance of each version, for every service that runs several. */
export type ServiceVersions = Readonly<Record<string, readonly string[]>>;

/** A release that replaces an unfinished one makes three. */
export const MOST_VERSIONS = 3;

export const VERSIONS_FILE = 'versions.list';
/** The backend that retries, and the frontend and stick table that count the attempts. No service can have these names. */
export const ASSETS_BACKEND = 'holdfast_assets';
export const ATTEMPTS = 'holdfast_attempts';

/** The path is relative to HAProxy's folder. */
const SOCKET = 'unix@assets.sock';
const ID_HEADER = 'Holdfast-Asset';
/** The map's key that is present during any release. */
const ANY = '*';

/** The condition that this attempt goes to a version's instance, which need not be the user's. */
export const ASKS_VERSION = '{ var(txn.version_number) -m found }';

/** Renders the map, whose keys are `NUMBER/SERVICE`. It always has a first line, because HAProxy shows an empty map as no reply. */
export function versionsMap(versions: ServiceVersions): string {
  const lines = Object.entries(versions).flatMap(([service, instances]) =>
    instances.map((name, index) => `${index + 1}/${token(service, 'service')} ${token(name, 'instance')}\n`),
  );
  return [`${lines.length === 0 ? 'none' : ANY} -\n`, ...lines].join('');
}

/** Parses the map from the reply to `show map`. */
export function parseVersions(reply: string): ServiceVersions {
  const versions: Record<string, string[]> = {};
  for (const [, service = '', instance = ''] of reply.matchAll(/^0x[\da-f]+ \d+\/(\S+) (\S+)$/gm))
    versions[service] = [...(versions[service] ?? []), instance];
  return versions;
}

/** Returns the frontend's first rule for choosing a backend. A stopping worker no longer listens on the socket. */
export function assetLines(): string[] {
  const isReleasing = `{ str(${ANY}),map_str(${VERSIONS_FILE}) -m found }`;
  return [
    ...ASSET_ACL_LINES,
    `  use_backend ${ASSETS_BACKEND} if ${isReleasing} METH_GET ${IS_ASSET} !{ stopping }`,
  ];
}

export function assetSections(spec: RouterSpec): string[] {
  const host = `var(${NAMED_HOST_VARIABLE})`;
  return [
    `backend ${ASSETS_BACKEND}`,
    // An idle connection would count as a client, and delay the router's shutdown.
    '  option http-server-close',
    '  http-reuse never',
    `  retries ${MOST_VERSIONS + 1}`,
    '  retry-on 404',
    `  http-request set-header ${ID_HEADER} %[uuid]`,
    ...(configuredHosts(spec).length === 0
      ? []
      : [`  http-request set-header X-Forwarded-Host %[${host}] if { ${host} -m found }`]),
    `  server ${ATTEMPTS} ${SOCKET}`,
    '',
    `frontend ${ATTEMPTS}`,
    `  bind ${SOCKET}`,
    '  stick-table type string len 36 size 20k expire 1m store http_req_cnt',
    `  http-request track-sc1 req.fhdr(${ID_HEADER})`,
    `  http-request del-header ${ID_HEADER}`,
    `  http-request set-var(txn.version_number) sc_http_req_cnt(1),sub(1) if { sc_http_req_cnt(1) 2:${MOST_VERSIONS + 1} }`,
    '  http-request set-var(txn.repeated) bool(true) if { sc_http_req_cnt(1) gt 1 }',
    '  http-request set-var(txn.first) bool(true) if { sc_http_req_cnt(1) 1 }',
    ...ASSET_ACL_LINES,
    `  http-request set-var(txn.code) bool(true) if ${IS_CODE}`,
    ...hostLines(spec),
    ...(configuredHosts(spec).length === 0
      ? []
      : [`  http-request del-header X-Forwarded-Host if { ${host} -m found }`]),
    ...MISS_LINES,
    ...routeLines(spec),
    '',
  ];
}

const IS_FIRST = '{ var(txn.first) -m found }';
const ASKS_FOR_CODE = '{ var(txn.code) -m found }';
/** Single-page applications answer every unknown path with their page. */
const IS_PAGE_FOR_CODE = `${ASKS_FOR_CODE} { res.fhdr(content-type) -m beg -i text/html }`;

/** These turn every kind of miss into the status that is retried. Another instance must not change the user's session. */
const MISS_LINES = [
  `${IS_FIRST} { status 403 410 }`,
  `${IS_FIRST} { status 200 } ${IS_PAGE_FOR_CODE}`,
  `${IS_FIRST} { status 301 302 303 307 308 } ${ASKS_FOR_CODE}`,
  `${ASKS_VERSION} !{ status 200 206 304 }`,
  `${ASKS_VERSION} ${IS_PAGE_FOR_CODE}`,
]
  .map((isMiss) => `  http-after-response set-status 404 if ${isMiss}`)
  .concat(`  http-after-response del-header Set-Cookie if ${ASKS_VERSION}`);

const ASKED = 'var(txn.asked)';
/** Each repeated attempt follows one miss. They are counted under this prefix, with the counter that would otherwise time them. */
const MISSED = 'missed:';

/** Returns the number of a service's 404s that were retried, from the reply to `show table` for the latencies. */
export function missedAssets(reply: string, service: string): number {
  const line = reply.split('\n').find((one) => one.includes(` key=${MISSED}${service} `));
  return Number(/\bconn_cnt=(\d+)/.exec(line ?? '')?.[1] ?? 0);
}

/**
 * Returns the rules with which a service's backend finds the instance to ask. It may be draining, since the old version's last
 * instance does. These requests are not timed, so a miss does not count against a canary.
 */
export function askedInstanceLines(service: string): string[] {
  return [
    `  force-persist if ${ASKS_VERSION}`,
    `  http-request track-sc2 str(${MISSED}${service}) table ${LATENCY_TABLE} if { var(txn.repeated) -m found }`,
    `  http-request set-var(txn.asked) var(txn.version_number),concat(/${service}),map_str(${VERSIONS_FILE},none)`,
    `  http-request return status 404 if { ${ASKED} -m str none }`,
  ];
}

export const ASKED_SERVER_LINE = `  use-server %[${ASKED},concat()] if ${ASKS_VERSION}`;
