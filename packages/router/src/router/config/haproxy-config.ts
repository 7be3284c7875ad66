/**
 * Generates the router's configuration for HAProxy 2.6 and later. For a stateless service it only evaluates the route,
 * whether an instance is available, whether a retry is safe, and whether to reserve a cookie for another service.
 * `haproxy-backend.ts` describes stateful services.
 *
 * Other files are referenced by name only, so HAProxy must run in their folder. This keeps the folder's path, with
 * whatever characters it has, out of HAProxy's expressions.
 */
import {
  address,
  EXCLUSIVE_PORTS_LINE,
  quoted,
  token,
  UNUSED_HTTP_CLIENT_LINE,
} from '@holdfast/base/haproxy';
import { DECODING_SCRIPT_LINE } from './percent-decoding.ts';
import { accessLogLines } from './access-log.ts';
import { previewProtocolLines } from './canary-lines.ts';
import { forwardingLines, peerLines } from './client-address.ts';
import { exporterSection } from './exporter.ts';
import { GRPC_SCRIPT_LINE } from './grpc-status.ts';
import { backendSection, PEERS } from './haproxy-backend.ts';
import { LATENCY_TABLE_LINE } from './latency-lines.ts';
import { CROWDED_LINE, idleLines, READY_LINES } from './load-balancer.ts';
import {
  bypassLines,
  maintenanceGlobalLines,
  maintenanceLines,
  pageBytes,
  pageResponse,
} from './maintenance-lines.ts';
import { PRIMARY_SITE, primarySiteSection } from './primary-site.ts';
import { PRIVATE_PATH_LINES } from './private-paths.ts';
import { rateLimitLines, rateLimitSections } from './rate-limits.ts';
import { releasedSection } from './released-instances.ts';
import { hostLines } from './request-conditions.ts';
import { responseSections, routeLines } from './route-lines.ts';
import { CLOSE_ON_SHUTDOWN_LINE, shutdownSection } from './router-shutdown.ts';
import { hasStickySessions, type RouterSpec } from './router-spec.ts';
import { tlsBindLines, tlsGlobalLines, tlsRules } from './router-tls.ts';
import { assetLines, assetSections } from './skew-protection.ts';
import { INSTANCE_SCRIPT_LINE } from './wait-for-instance.ts';
import { syncScriptLines, syncSection } from './wait-for-sync.ts';

/** The peer name of a router that has no other peers. */
export const LOCAL_PEER = 'local';

/** The master's socket in HAProxy's folder, through which former workers can be asked. */
export const MASTER_SOCKET = 'master.sock';

/**
 * Returns the arguments that start HAProxy as a master with one worker. SIGUSR2 triggers a reload. A master that is
 * still busy starting or reloading loses that signal, so the sender checks the active generation and resends it.
 *
 * HAProxy keeps only about a dozen free buffers of our size, and gives the others back to the C library, which returns
 * them to the kernel. Under load they then fault in again and again. `-dMglobal` keeps as many as were recently needed.
 * @param self the router's peer name
 */
export function haproxyArguments(configFile: string, self: string = LOCAL_PEER): string[] {
  return ['-W', '-dMglobal', '-S', `unix@${MASTER_SOCKET},mode,600`, '-f', configFile, '-L', self];
}

/** @throws UserError when a name or path cannot be written into HAProxy's configuration */
export function haproxyConfig(spec: RouterSpec): string {
  return [
    ...globalSection(spec),
    ...peersSection(spec),
    ...defaultsSection(spec),
    ...frontendSection(spec),
    ...spec.backends.flatMap((backend) => backendSection(backend, spec)),
    ...(hasStickySessions(spec) ? syncSection() : []),
    ...(hasStickySessions(spec) && spec.fleet !== undefined ? releasedSection() : []),
    ...assetSections(spec),
    ...exporterSection(spec.sockets.runtime),
    ...shutdownSection(spec.ends === true),
    ...rateLimitSections(spec),
    ...responseSections(spec),
    ...primarySiteSection(spec),
  ].join('\n');
}

/**
 * The default size limit for request and response headers, the same as in nginx. Single sign-on services set several
 * 4 KB cookies. HAProxy itself answers a larger request with 400.
 */
const MAX_HEADER_SIZE = 32 * 1024;
/**
 * The headers must fit into one buffer, with 1 KB for those that the router adds and a few bytes for each header. With
 * the smallest limit this makes 16 KiB, the least that HTTP/2 and the updates of owner tables need.
 */
const BUFFER_RESERVE = 8 * 1024;

/** A request of up to this many bytes is kept for its retry in a small buffer, which is cheaper to copy. A browser's usually fits. */
const SMALL_BUFFER = 4 * 1024;

/** HAProxy decides this itself, so one configuration serves every version. */
function sinceVersion(version: string, line: string): string[] {
  return [`.if version_atleast(${version})`, line, '.endif'];
}

function globalSection(spec: RouterSpec): string[] {
  const { generation, sockets, maxHeaderSize = MAX_HEADER_SIZE } = spec;
  return [
    'global',
    '  nbthread 1',
    '  fd-hard-limit 50000',
    UNUSED_HTTP_CLIENT_LINE,
    EXCLUSIVE_PORTS_LINE,
    '  hard-stop-after 1h',
    '  unix-bind mode 600',
    `  tune.bufsize ${Math.max(maxHeaderSize, pageBytes(spec)) + BUFFER_RESERVE}`,
    ...sinceVersion('3.4', `  tune.bufsize.small ${SMALL_BUFFER}`),
    '  tune.http.maxhdr 500',
    `  description ${quoted(generation)}`,
    `  stats socket ${quoted(sockets.runtime)} mode 600 level admin expose-fd listeners`,
    ...tlsGlobalLines(spec.tls),
    ...maintenanceGlobalLines(spec),
    // This is the default, but HAProxy warns unless it is set.
    ...sinceVersion('3.1', '  tune.lua.bool-sample-conversion pre-3.1-bug'),
    INSTANCE_SCRIPT_LINE,
    DECODING_SCRIPT_LINE,
    GRPC_SCRIPT_LINE,
    ...(hasStickySessions(spec) ? syncScriptLines(sockets.runtime) : []),
    '',
  ];
}

/**
 * Carries the stick tables across a reload: the old worker syncs them to the new one through the router's own peer
 * address. Other peers receive every new entry, and sync theirs to a router that starts.
 */
function peersSection(spec: RouterSpec): string[] {
  if (!hasStickySessions(spec)) return [];
  const { sockets, fleet } = spec;
  const peers =
    fleet === undefined
      ? [`  peer ${LOCAL_PEER} ${quoted(`unix@${sockets.peer}`)}`]
      : [fleet.self, ...fleet.others].map(
          ({ name, host, port }) => `  peer ${token(name, 'router')} ${address(host, port)}`,
        );
  return [`peers ${PEERS}`, ...peers, ''];
}

function defaultsSection({
  fleet,
  isProxied = false,
  unavailablePage,
  maxHeaderSize = MAX_HEADER_SIZE,
}: RouterSpec): string[] {
  const unavailable = 'No instance can take this request now. Try again in a second.\n';
  const broken = `The instance broke off its answer, or the answer's headers have more than ${Math.round(maxHeaderSize / 1024)} KB.\n`;
  return [
    'defaults',
    '  mode http',
    '  option http-keep-alive',
    '  http-reuse safe',
    ...sinceVersion('3.4', '  option use-small-buffers l7-retries'),
    '  timeout connect 1s',
    '  timeout check 2s',
    '  timeout http-request 10s',
    ...idleLines(isProxied),
    '  timeout server 10m',
    '  timeout tunnel 1h',
    `  http-error status 502 content-type text/plain string ${quoted(broken)}`,
    unavailablePage === undefined
      ? `  http-error status 503 content-type text/plain string ${quoted(unavailable)} hdr Retry-After 1`
      : `  http-error ${pageResponse(unavailablePage, 1_000)}`,
    ...(fleet === undefined ? [] : DEAD_PEER_LINES),
    '',
  ];
}

/**
 * A node can die without closing its connections. TCP keepalive probes a connection after 2 idle seconds and closes it
 * after 2 more without a reply. The kernel replies for an instance that is only slow.
 */
const DEAD_PEER_LINES = [
  '  option srvtcpka',
  '  srvtcpka-idle 2s',
  '  srvtcpka-intvl 1s',
  '  srvtcpka-cnt 2',
];

/**
 * After a reload, an idle connection gets one more response with `Connection: close` instead of a reset. Requests over
 * the Unix socket come from the previous worker, which has already set the client's address.
 */
function frontendSection(spec: RouterSpec): string[] {
  const { host, port, ingressPort = port, sockets, fleet } = spec;
  return [
    'frontend holdfast_in',
    ...[...new Set([port, ingressPort])].map((one) => `  bind ${address(host, one)}`),
    ...tlsBindLines(host, spec.tls),
    `  bind ${quoted(`unix@${sockets.next}`)}`,
    '  option idle-close-on-response',
    LATENCY_TABLE_LINE,
    // HAProxy warns if session rules follow request rules.
    ...peerLines(spec),
    // This reads X-Forwarded-Host before it is removed.
    ...hostLines(spec),
    ...forwardingLines(spec),
    ...accessLogLines(spec),
    ...READY_LINES,
    ...bypassLines(spec),
    ...(spec.hidesFiles === true ? PRIVATE_PATH_LINES : []),
    CROWDED_LINE,
    ...(fleet === undefined ? [] : [CLOSE_ON_SHUTDOWN_LINE]),
    ...previewProtocolLines(spec),
    ...tlsRules(spec.tls),
    // The protocol that a trusted proxy reports is kept, like the address.
    '  http-request add-header X-Forwarded-Proto http unless { req.fhdr(x-forwarded-proto) -m found }',
    // This header describes the instance's connection to the router, not the client's (RFC 9110, 7.6.1).
    '  http-response del-header Keep-Alive',
    ...maintenanceLines(spec),
    ...rateLimitLines(spec),
    ...(spec.replica === undefined ? routeLines(spec, assetLines()) : [`  default_backend ${PRIMARY_SITE}`]),
    '',
  ];
}
