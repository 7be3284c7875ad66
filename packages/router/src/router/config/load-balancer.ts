/** Settings for load balancers in front of the router: a readiness path, and long-lived idle connections. */
import { NOT_SHUTTING_DOWN } from './router-shutdown.ts';

/** The router serves this path itself, even over HTTP when users are redirected to HTTPS. */
export const ROUTER_READY_PATH = '/.holdfast/ready';

const IS_READY_PATH = `{ path ${ROUTER_READY_PATH} }`;

/**
 * A terminating router responds with 503, because some load balancers know its address but not that its pod is
 * terminating. That condition comes first, because it is cheaper than comparing the path.
 */
export const READY_LINES = [
  `  http-request return status 503 content-type text/plain string "ending\\n" if !${NOT_SHUTTING_DOWN} ${IS_READY_PATH}`,
  `  http-request return status 200 content-type text/plain string "ready\\n" if ${IS_READY_PATH}`,
];

/**
 * Returns the idle timeouts. Load balancers keep a few connections idle for up to 600 s (Google's), and the client must
 * close first, or a request can hit a closed connection. Direct users have one connection each, which counts against
 * the limit and keeps a replaced worker alive. `timeout client` also closes idle HTTP/1.1 connections, so it must be
 * the longer one.
 */
export function idleLines(isProxied: boolean): string[] {
  return isProxied
    ? ['  timeout http-keep-alive 620s', '  timeout client 11m']
    : ['  timeout http-keep-alive 75s', '  timeout client 10m'];
}

/** HAProxy's file descriptor limit allows about 25,000 connections. */
const MANY_CONNECTIONS = 10_000;

/** Under many connections, keep-alive is turned off so that idle connections leave room for new ones. A WebSocket needs its own header. */
export const CROWDED_LINE = `  http-after-response set-header Connection close if { fe_conn gt ${MANY_CONNECTIONS} } !{ status 101 }`;
