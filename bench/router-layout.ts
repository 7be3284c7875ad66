/** The proxy configurations that the router benchmark compares. Pure. */
import type { RouterSpec } from '@holdfast/router/config';
import type { Route } from '@holdfast/router/options';
import type { RouterSockets } from '@holdfast/router/testing';

export const HOST = '127.0.0.1';
/** The user key of the stateful service. */
export const USER_HEADER = 'x-user';
/** The response body of every instance. */
export const BODY = 'hello';

/** The services: a stateless one, one with handoff, which goes by the owner table, and one with sticky sessions. */
export const KINDS = ['stateless', 'table', 'sticky'] as const;
export type Kind = (typeof KINDS)[number];

/** The host of every request. */
export const SITE = 'shop.example';

export interface Routing {
  /** The number of routes, at least one for each service. */
  readonly routes: number;
  /** Whether each further route has a host of its own, instead of a path. */
  readonly byHost?: true;
}

/** Returns a route `/NAME` for each service, and others that a search in order would try before them. */
function routesOf({ routes, byHost }: Routing): Route[] {
  const others = Array.from({ length: routes - KINDS.length }, (_, n) => ({
    ...(byHost ? { host: `customer-${n}.example`, path: '/' } : { path: `/another-page-${n}` }),
    service: 'stateless',
  }));
  return [
    ...others,
    ...KINDS.map((kind) => ({ ...(byHost && { host: SITE }), path: `/${kind}`, service: kind })),
  ];
}

export type RouterKeys = Pick<RouterSpec, 'maxHeaderSize' | 'retryReads'>;

/** Returns Holdfast's router for the three services, which share their instances. */
export function holdfastSpec(
  { port, instances }: PlaneSpec,
  sockets: RouterSockets,
  { routes, byHost, ...keys }: Routing & RouterKeys,
): RouterSpec {
  const servers = instances.map(
    (at, index) =>
      ({ name: `instance-${index + 1}`, id: index + 1, host: HOST, port: at, state: 'ready' }) as const,
  );
  const stateful = { key: { kind: 'header', name: USER_HEADER }, idleMs: 900_000 } as const;
  return {
    ...keys,
    generation: 'bench',
    hidesFiles: true,
    host: HOST,
    port,
    sockets,
    routes: routesOf({ routes, ...(byHost && { byHost }) }),
    backends: KINDS.map((service) => ({
      service,
      readyPath: '/ready',
      servers,
      ...(service === 'stateless' ? {} : { stateful: { ...stateful, pins: service === 'sticky' } }),
    })),
  };
}

/**
 * Returns nginx's configuration for the same job: routes by whole segments, forwarding headers, retries of idempotent
 * requests, 32 KB of headers in both directions, and a consistent hash of a required user key. Its free edition has no
 * stick table, so it hashes for both stateful services.
 */
export function sameJobNginxConfig({ port, instances }: PlaneSpec, routing: Routing): string {
  const user = `$http_${USER_HEADER.replaceAll('-', '_')}`;
  const upstreams = KINDS.map(
    (kind) => `upstream ${kind} {
    ${kind === 'stateless' ? '' : `hash ${user} consistent;`}
    ${instances.map((at) => `server ${HOST}:${at};`).join(' ')}
    keepalive 128;
    keepalive_requests 1000000000;
  }`,
  );
  const locations = ({ path, service }: Route): string[] => {
    const needsKey = service === 'stateless' ? '' : `if (${user} = "") { return 400; } `;
    const matches = path === '/' ? ['/'] : [`= ${path}`, `${path}/`];
    return matches.map((match) => `location ${match} { ${needsKey}proxy_pass http://${service}; }`);
  };
  const servers = [...Map.groupBy(routesOf(routing), ({ host }) => host ?? SITE)].map(
    ([host, routes]) => `server {
    listen ${HOST}:${port};
    server_name ${host};
    ${routes.flatMap(locations).join('\n    ')}
  }`,
  );
  return `worker_processes 1;
daemon off;
pid nginx.pid;
error_log stderr crit;
events { worker_connections 1024; }
http {
  access_log off;
  keepalive_requests 1000000000;
  ${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((use) => `${use}_temp_path ${use};`).join(' ')}
  large_client_header_buffers 4 32k;
  proxy_buffer_size 32k;
  proxy_buffers 4 32k;
  proxy_http_version 1.1;
  proxy_next_upstream error timeout;
  proxy_next_upstream_tries 4;
  proxy_set_header Connection "";
  proxy_set_header Host $http_host;
  proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
  proxy_set_header X-Forwarded-Proto $scheme;
  ${[...upstreams, ...servers].join('\n  ')}
}
`;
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
