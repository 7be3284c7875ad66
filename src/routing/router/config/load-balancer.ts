/** What load balancers before the router need: a path that says whether it takes users, and connections that last. */
import type { Router } from '../../../app/model.ts';
import { STAYS } from './router-end.ts';

/** Answered by the router itself, by HTTP too where users are sent to HTTPS. */
export const ROUTER_READY_PATH = '/.holdfast/ready';

const IS_ASKED = `{ path ${ROUTER_READY_PATH} }`;

/** A router that ends says so, since some load balancers know its address and not that its pod ends. */
export const READY_LINES = [
  `  http-request return status 503 content-type text/plain string "ending\\n" if ${IS_ASKED} !${STAYS}`,
  `  http-request return status 200 content-type text/plain string "ready\\n" if ${IS_ASKED}`,
];

/** Whether the file says that others than users come by. */
export function isProxied({ ingress, trustedProxies = [] }: Router): boolean {
  return ingress !== undefined || trustedProxies.length > 0;
}

/**
 * How long a connection is kept that nobody uses. Load balancers keep theirs for up to 600 s (Google's), and have few: whoever
 * closes first must be the one who asks, or a request meets a closed connection. Users have one each, and count against the
 * limit; a worker that was replaced lives until the last one is closed. HTTP/1.1 is closed by the client's time-out, too, so that
 * one has to be longer.
 */
export function idleLines(isProxied: boolean): string[] {
  return isProxied
    ? ['  timeout http-keep-alive 620s', '  timeout client 11m']
    : ['  timeout http-keep-alive 75s', '  timeout client 10m'];
}

/** HAProxy takes about 25,000 connections with its limit of files. */
const MANY_CONNECTIONS = 10_000;

/** With many connections none is kept that nobody uses, so that those leave room for new ones. */
export const CROWDED_LINE = `  http-after-response set-header Connection close if { fe_conn gt ${MANY_CONNECTIONS} }`;
