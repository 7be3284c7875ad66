/** The HAProxy configurations that the router benchmark compares. Pure. */
import { haproxyConfig } from '../src/routing/router/config/haproxy-config.ts';
import type { BackendSpec, RouterSockets } from '../src/routing/router/config/router-spec.ts';

export const HOST = '127.0.0.1';
/** The user key of the stateful service. */
export const USER_HEADER = 'x-user';
/** The response body of every instance. */
export const BODY = 'hello';
export const STATELESS = 'community';
export const STATEFUL = 'login';

/** The ports of two instances. */
export type Pair = readonly [number, number];

/** Returns Holdfast's configuration for a stateful and a stateless service. Their instances are added at run time. */
export function holdfastConfig(port: number, sockets: RouterSockets): string {
  const backend = (service: string): BackendSpec => ({ service, readyPath: '/ready', servers: [] });
  return haproxyConfig({
    generation: 'bench',
    host: HOST,
    port,
    sockets,
    routes: [
      { path: `/${STATEFUL}`, service: STATEFUL },
      { path: '/', service: STATELESS },
    ],
    backends: [
      { ...backend(STATEFUL), stateful: { key: { kind: 'header', name: USER_HEADER }, idleMs: 900_000 } },
      backend(STATELESS),
    ],
  });
}

/**
 * Returns an HAProxy configuration that serves `BODY` itself. It stands in for the instances, which must take little
 * CPU from what is measured.
 */
export function answeringConfig(ports: readonly number[], runtimeSocket: string): string {
  return `global
  nbthread 1
  stats socket ${runtimeSocket} mode 600 level admin

defaults
  mode http
  timeout client 1h

frontend instances
${ports.map((port) => `  bind ${HOST}:${port}`).join('\n')}
  http-request return status 200 content-type text/plain string "${BODY}"
`;
}

/** A router's port, and the ports of the instances behind it. */
export interface PlaneSpec {
  readonly port: number;
  readonly instances: readonly number[];
}

/** Returns a typical hand-written round robin configuration, without sessions. */
export function roundRobinConfig({ port, instances }: PlaneSpec, runtimeSocket: string): string {
  return `global
  nbthread 1
  stats socket ${runtimeSocket} mode 600 level admin

defaults
  mode http
  timeout connect 1s
  timeout client 1m
  timeout server 1m

frontend in
  bind ${HOST}:${port}
  default_backend instances

backend instances
  balance roundrobin
${instances.map((at, index) => `  server instance-${index + 1} ${HOST}:${at} check`).join('\n')}
`;
}
