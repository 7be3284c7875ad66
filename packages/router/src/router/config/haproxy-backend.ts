/**
 * Generates a service's backend section of the HAProxy configuration.
 *
 * Invariants: a user with a sticky session goes to its instance, or else gets 503 with Retry-After. A new user goes to an owner
 * in the map. Those servers have weight 0, so load balancing never has a candidate and no user reaches a random instance. Nobody
 * who may have a session follows the map before the stick table is synced, and nobody does in a worker that is being replaced.
 *
 * With preferred affinity, the servers have weight, and a user whose instance is down or draining gets another one.
 *
 * With handoff there are no sticky sessions. The map decides, and if its owner is unreachable any instance will do,
 * because each one knows the owner or waits until it does.
 */
import { address, quoted, token } from '@holdfast/base/haproxy';
import { keyLines, keyNeeded, keysSetBy } from './key-lines.ts';
import { IS_FRESH, reserveLines } from './assigned-cookie.ts';
import {
  STARTS_SESSION,
  deletesCookie,
  GIVEN_KEY_VARIABLE,
  hasEnded,
  endedFlagLines,
  STICK_KEY_VARIABLE,
  STORES_ENDED_FLAG,
} from './ended-sessions.ts';
import { freedFile } from './router-maps.ts';
import { ownerLines, spareOwnerLines } from './owner-lines.ts';
import { ASKED_SERVER_LINE, askedInstanceLines, ASKS_VERSION } from './skew-protection.ts';
import { crossSiteLines } from './cross-site-lines.ts';
import {
  isStrict,
  keepsUsers,
  type BackendSpec,
  type RouterSpec,
  type ServerSpec,
  type StatefulSpec,
  isBalanced,
} from './router-spec.ts';
import { xxh64 } from '../../tables/xxh64.ts';
import { rewriteLines } from './route-lines.ts';
import { HAS_SUCCESSOR } from './router-shutdown.ts';
import { WAIT_FOR_INSTANCE_LINE } from './wait-for-instance.ts';
import { SYNCED_FLAG, WAIT_FOR_SYNC } from './wait-for-sync.ts';
import { canaryServerLines, versionLines } from './canary-lines.ts';
import { EVENT_STREAM_LINE } from './event-streams.ts';
import { latencyLines } from './latency-lines.ts';
import { closedLines } from './maintenance-lines.ts';

/** The peers section over which stick tables are replicated. */
export const PEERS = 'holdfast_peers';

/**
 * A stick-table key is a hash, so the length and bytes of a user's key do not matter. A collision only routes to that
 * user's instance, as sending that user's key would. So the hash need not resist attacks, and this one costs a third of
 * one that does.
 */
const DIGEST = 'xxh64,hex';
const DIGEST_CHARACTERS = 16;
const STICK_TABLE_SIZE = '200k';

export function stickTableKey(user: string): string {
  const digest = xxh64(Buffer.from(user, 'utf8'), 0n);
  return digest.toString(16).toUpperCase().padStart(DIGEST_CHARACTERS, '0');
}

/** The server that forwards to the next worker. No instance can have this name. */
export const NEXT_WORKER = 'holdfast_next';
/** No instance can have this id. */
export const NEXT_ID = 2_147_483_647;
/**
 * A stopping worker still serves one last request on each keep-alive connection. It empties its stick table after
 * syncing it to the next worker, and gets no more updates about tables, instances or released users. So it forwards
 * these requests to the next worker.
 */
const NEXT_WORKER_LINE = `  use-server ${NEXT_WORKER} if ${HAS_SUCCESSOR}`;

/** These follow every rule that waits, so that the worker cannot begin to stop between them. */
function lastLines(service: string, spec: RouterSpec): string[] {
  const own = spec.backends.filter((backend) => backend.service === service);
  return [
    ...own.flatMap(versionLines),
    ...askedInstanceLines(service),
    ...rewriteLines(service, spec),
    NEXT_WORKER_LINE,
    ASKED_SERVER_LINE,
    ...own.flatMap(canaryServerLines),
  ];
}

export function backendSection(backend: BackendSpec, spec: RouterSpec): string[] {
  const service = token(backend.service, 'service');
  const { stateful } = backend;
  return [
    `backend ${service}`,
    ...(stateful?.isPreferred === true ? STAND_IN_LINES : ['  balance roundrobin']),
    ...(backend.hasTcpCheck === true ? [] : httpCheckLines(service, backend.readyPath)),
    ...checkTimeout(backend),
    ...closedLines(service, spec),
    ...reserveLines(cookiesOfOthers(backend, spec)).map((line) => `  ${line}`),
    ...retryLines(backend, spec),
    ...latencyLines(backend),
    EVENT_STREAM_LINE,
    ...(stateful === undefined
      ? [WAIT_FOR_INSTANCE_LINE, ...lastLines(service, spec)]
      : statefulLines(service, stateful, spec)),
    ...backend.servers.map((server) => serverLine(server, backend)),
    `  server ${NEXT_WORKER} ${quoted(`unix@${spec.sockets.next}`)} id ${NEXT_ID} weight 0${protocolOf(backend.isHttp2)}`,
    '',
  ];
}

/** Every router chooses the same stand-in for a user. */
const STAND_IN_LINES = [`  balance hash var(${STICK_KEY_VARIABLE})`, '  hash-type consistent'];

/** Without these lines, HAProxy's health check only opens a connection. */
function httpCheckLines(service: string, path: string): string[] {
  return [
    '  option httpchk',
    `  http-check send meth GET uri ${quoted(path)} ver HTTP/1.1 hdr Host ${service}`,
    // When a release changes the path, instances of the other version respond with 404 but are still healthy.
    '  http-check expect status 200-499',
  ];
}

/** Returns the cookies that the router assigns for other services, which a page of this service may call. */
function cookiesOfOthers({ stateful }: BackendSpec, { backends }: RouterSpec): string[] {
  const own = stateful?.key.kind === 'cookie' ? stateful.key.name : undefined;
  const keys = backends.flatMap((backend) => backend.stateful?.key ?? []);
  const names = keys.flatMap((key) => (key.kind === 'cookie' && key.assign ? token(key.name, 'cookie') : []));
  return [...new Set(names)].filter((name) => name !== own);
}

/**
 * Returns a server's parameters, for both the configuration and `add server`. A server that is added at runtime gets
 * none of the usual defaults: without the two pool settings, HAProxy opens a connection for every request, at three
 * times the cost. HAProxy closes only half of the idle connections in each purge, and all must be gone before Node.js or Apache
 * would close them after 5 s, because a request that crosses the closing is lost.
 * @param hasWeight see `isBalanced`
 */
export function serverParameters(id: number, hasWeight: boolean, isHttp2?: boolean): string {
  const weight = hasWeight ? '' : ' weight 0';
  const checks = 'check inter 1s fastinter 200ms downinter 300ms fall 2 rise 1';
  const pool = 'pool-max-conn -1 pool-purge-delay 300ms';
  return `id ${id}${weight} ${checks} observe layer4 error-limit 1 on-error fastinter ${pool}${protocolOf(isHttp2)}`;
}

function protocolOf(isHttp2 = false): string {
  return isHttp2 ? ' proto h2' : '';
}

/**
 * A connection that failed has carried nothing, so another instance may take the request. One that closed without a
 * response may have carried it, so only read-only requests are retried. For that HAProxy copies its whole buffer twice
 * for each of them, which `retryReads: false` avoids.
 *
 * With handoff, not even those are. The request may have crashed the owner, and would crash the backup owner next, which
 * then has the only copy of the sessions.
 *
 * A sticky session's request is retried only on its own instance, which may close an idle connection just as the router
 * reuses it. Its failed connection is not retried: HAProxy 2.6 loses count of a request that waits for the retry, and
 * crashes when its server is deleted.
 */
function retryLines(backend: BackendSpec, { retryReads = true }: RouterSpec): string[] {
  const mayMove = !isStrict(backend);
  const mayRepeat = retryReads && backend.stateful?.pins !== false;
  const causes = [...(mayMove ? ['conn-failure'] : []), ...(mayRepeat ? ['empty-response'] : [])];
  return [
    '  retries 3',
    `  retry-on ${causes.join(' ') || 'none'}`,
    ...(mayMove ? ['  option redispatch 1'] : []),
    ...(mayRepeat ? ['  http-request disable-l7-retry unless METH_GET'] : []),
  ];
}

/**
 * A stateful service gets a long check timeout. Its users have nowhere else to go, so they wait for an instance that is
 * only slow. A dead instance refuses the connection or lets it time out, which is detected as quickly as usual.
 */
const STATEFUL_CHECK_MS = 10_000;

function checkTimeout(backend: BackendSpec): string[] {
  const patience = Math.max(backend.checkMs ?? 0, keepsUsers(backend) ? STATEFUL_CHECK_MS : 0);
  return patience === 0 ? [] : [`  timeout check ${patience}ms`];
}

/**
 * A request with no user key, or an ambiguous one, is rejected, because the service might read a different user from
 * it.
 */
function statefulLines(service: string, stateful: StatefulSpec, spec: RouterSpec): string[] {
  const userKey = stateful.key;
  if (userKey.kind !== 'path') token(userKey.name, userKey.kind);
  const { rules, key, condition, refusals } = keyLines(userKey);
  const needed = `This service tells its users apart by ${keyNeeded(userKey)}.\n`;
  const named = [
    ...rules.map((rule) => `  ${rule}`),
    `  http-request set-var(txn.named) bool(true) if ${condition}`,
    ...refusals.map(
      ({ cause, condition: isCause = 'TRUE' }) =>
        `  http-request return status 400 content-type text/plain string ${quoted(`${needed}${cause}\n`)} if !{ var(txn.named) -m found } ${isCause}`,
    ),
  ];
  return stateful.pins === false
    ? [
        ...HANDOFF_LINES,
        ...named,
        WAIT_FOR_INSTANCE_LINE,
        ...lastLines(service, spec),
        ...ownerLines(service, key),
      ]
    : [...newCookieLines(userKey), ...named, ...stickTableLines(service, stateful, key, spec)];
}

/**
 * Instances with handoff forward requests to each other and trust only each other, so clients must not set those
 * headers. If the owner does not accept a connection, another instance takes the request and holds it for the next
 * owner.
 */
const HANDOFF_LINES = [
  '  http-request del-header Holdfast-Forwarded',
  '  http-request del-header Authorization-Holdfast',
];

/**
 * Whether a user follows the map is decided once for each request, and only such a user gets an entry stored, so the
 * requests of an existing sticky session store nothing. Matching an entry keeps it alive. A worker that forwards to its
 * successor must not match, because HAProxy does not sync an entry that is touched during the sync.
 */
function stickTableLines(service: string, stateful: StatefulSpec, key: string, spec: RouterSpec): string[] {
  const { idleMs } = stateful;
  const table = `stick-table type string len ${DIGEST_CHARACTERS} size ${STICK_TABLE_SIZE} expire ${idleMs}ms`;
  // A user without an entry has server id 0.
  const noPin = spec.fleet === undefined ? '0' : `-f ${freedFile(service)}`;
  const isPreferred = stateful.isPreferred === true;
  const follows = `  http-request set-var(txn.follows) bool(true) if is_new !${ASKS_VERSION}`;
  return [
    `  ${table} srvkey name ${STORES_ENDED_FLAG} peers ${PEERS}`,
    `  stick match var(${STICK_KEY_VARIABLE}) unless ${FOLLOWS_MAP} || ${HAS_SUCCESSOR}`,
    `  stick store-response var(${STICK_KEY_VARIABLE}) if ${STARTS_SESSION}`,
    `  http-request set-var(${STICK_KEY_VARIABLE}) ${key},${DIGEST}`,
    ...crossSiteLines(stateful.key, DIGEST),
    `  acl is_new var(${STICK_KEY_VARIABLE}),table_server_id(${service}) -m int ${noPin}`,
    `  acl is_new ${hasEnded(service)}`,
    ...(isPreferred
      ? [follows, WAIT_FOR_INSTANCE_LINE]
      : [
          `  acl may_follow srv_is_up(${SYNCED_FLAG})`,
          `  acl may_follow ${IS_FRESH}`,
          `  http-request ${WAIT_FOR_SYNC} if !may_follow is_new !{ stopping }`,
          `${follows} may_follow`,
        ]),
    ...endedFlagLines(service, stateful.key, `${FOLLOWS_MAP} !{ stopping }`),
    ...lastLines(service, spec),
    ...ownerLines(service, key, FOLLOWS_MAP),
    ...(isPreferred ? [] : spareOwnerLines(service, key, FOLLOWS_MAP)),
  ];
}

/**
 * A service that sets the cookie itself, for example at login, holds the matching session. The new key is therefore
 * stuck to that instance. These lines come first, because HAProxy follows the first matching rule for a table, and so
 * that they do not see a cookie that the router assigns.
 */
function newCookieLines(userKey: StatefulSpec['key']): string[] {
  if (userKey.kind !== 'cookie') return [];
  const sets = `{ res.cook(${userKey.name}) -m found } !{ ${deletesCookie(userKey.name)} } !${ASKS_VERSION}`;
  return keysSetBy(userKey.name).flatMap((key) => [
    `  stick store-response '${key},${DIGEST}' if ${sets}`,
    `  http-response set-var(${GIVEN_KEY_VARIABLE}) '${key},${DIGEST}' if ${STARTS_SESSION} !{ var(${GIVEN_KEY_VARIABLE}) -m found } ${sets}`,
  ]);
}

const FOLLOWS_MAP = '{ var(txn.follows) -m found }';

function serverLine({ name, id, host, port, state }: ServerSpec, backend: BackendSpec): string {
  const disabled = state === 'drain' && !keepsUsers(backend) ? ' disabled' : '';
  const parameters = serverParameters(id, isBalanced(backend, name), backend.isHttp2);
  return `  server ${token(name, 'instance')} ${address(host, port)} ${parameters}${disabled}`;
}
