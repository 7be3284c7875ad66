/**
 * Generates the HAProxy configuration that gives the database two stable addresses: one for writes, which only ever
 * reaches the primary, and one for reads. With `writers: all` the first spreads over all members, and a third leads to the primary.
 * HAProxy health-checks the agents, and a server that loses its role loses its connections.
 */
import {
  address,
  EXCLUSIVE_PORTS_LINE,
  quoted,
  token,
  UNUSED_HTTP_CLIENT_LINE,
} from '@holdfast/base/haproxy';
import type { MemberAddress } from './member.ts';
import { DEFAULT_TIMEOUT } from './timeouts.ts';

export interface ProxySpec {
  /** The address that the proxy listens on. */
  readonly host: string;
  readonly writePort: number;
  readonly readPort: number;
  /** Leads to the primary, even when `writePort` spreads its connections. */
  readonly primaryPort?: number;
  /** Whether `writePort` spreads its connections over all members that accept writes. */
  readonly isMultiPrimary?: boolean;
  readonly members: readonly (MemberAddress & { readonly agentPort: number })[];
  /** `database.failoverTimeout` in ms, from which the health check timeouts are derived. */
  readonly failoverTimeout?: number;
  /** If set, servers get their addresses through this runtime socket, and are disabled until then. */
  readonly socket?: string;
  /** A runtime socket through which servers are only added. */
  readonly addSocket?: string;
}

/** The maximum lag of a replica that serves reads, in seconds. */
export const MAX_READ_LAG = 10;

/** How often each backend checks its servers. A replica may be behind anyway, so it is checked less often. */
const INTERVALS = {
  primary: 'inter 200ms fastinter 20ms downinter 20ms',
  replicas: 'inter 500ms fastinter 200ms downinter 500ms',
  writers: 'inter 200ms fastinter 20ms downinter 200ms',
} as const;

type Backends = Pick<ProxySpec, 'isMultiPrimary'>;

/** Each backend lists all servers. */
function backendsOf({ isMultiPrimary }: Backends): (keyof typeof INTERVALS)[] {
  return isMultiPrimary === true ? ['primary', 'replicas', 'writers'] : ['primary', 'replicas'];
}

/** This many consecutive health checks must fail, so that one lost packet cuts no connection. */
export const FALL = 2;
const VERDICT = `fall ${FALL} rise 1 on-marked-down shutdown-sessions`;

/** Returns the timeout of one health check, in ms. `FALL` checks together take less time than a failover. */
export function checkTimeout(failoverTimeout: number): number {
  return Math.round((0.7 * failoverTimeout) / FALL);
}

const TO_PRIMARY = [
  '  tcp-request connection reject if { nbsrv(primary) gt 1 }',
  '  default_backend primary',
];
/** Until the members have opened, such as during a rolling change of `writers`, clients get the primary. */
const TO_WRITERS = [
  '  tcp-request connection reject if { nbsrv(primary) gt 1 } { nbsrv(writers) eq 0 }',
  '  use_backend writers if { nbsrv(writers) gt 0 }',
  '  default_backend primary',
];
const WRITERS_BACKEND = [
  'backend writers',
  '  balance leastconn',
  `  default-server ${INTERVALS.writers}`,
  ...healthCheck('/writer'),
  '  http-check disable-on-404',
];

/**
 * Returns the configuration. A proxy that was frozen can see a new primary before its checks of the old one time out.
 * It refuses connections until then, so that no client writes to the new primary while others still read from the old
 * one. Reads go to the primary while no replica is available.
 * @param statesFile the file with the content of `initialServerStates`
 */
export function proxyConfig(spec: ProxySpec, statesFile: string): string {
  const { host, writePort, readPort, members, socket, failoverTimeout = DEFAULT_TIMEOUT } = spec;
  const { primaryPort, isMultiPrimary = false } = spec;
  const isDynamic = socket !== undefined;
  const servers = members.map(
    // HAProxy can change a server's address only within the same address family.
    ({ id, port, agentPort, ...member }) =>
      `  server ${token(id, 'server')} ${address(isDynamic ? host : member.host, port)} check port ${agentPort}` +
      (isDynamic ? ' disabled' : ''),
  );
  return [
    'global',
    '  fd-hard-limit 50000',
    UNUSED_HTTP_CLIENT_LINE,
    EXCLUSIVE_PORTS_LINE,
    '  max-spread-checks 1',
    `  server-state-file ${quoted(statesFile)}`,
    ...[socket, spec.addSocket].flatMap((path) =>
      path === undefined ? [] : [`  stats socket ${quoted(path)} mode 600 level admin`],
    ),
    'defaults',
    '  load-server-state-from-file global',
    '  mode tcp',
    '  option redispatch 1',
    '  option clitcpka',
    // A client on a lost node must release its locks, as at the server itself.
    '  clitcpka-idle 5s',
    '  clitcpka-intvl 1s',
    '  clitcpka-cnt 5',
    '  option srvtcpka',
    '  retries 3',
    '  timeout connect 1s',
    `  timeout check ${checkTimeout(failoverTimeout)}ms`,
    '  timeout client 8h',
    '  timeout server 8h',
    `  default-server ${INTERVALS.primary} ${VERDICT}`,
    'frontend writes',
    `  bind ${address(host, writePort)}`,
    ...(isMultiPrimary ? TO_WRITERS : TO_PRIMARY),
    ...(primaryPort === undefined
      ? []
      : ['frontend primary_only', `  bind ${address(host, primaryPort)}`, ...TO_PRIMARY]),
    'frontend reads',
    `  bind ${address(host, readPort)}`,
    '  use_backend replicas if { nbsrv(replicas) gt 0 }',
    '  default_backend primary',
    'backend primary',
    ...healthCheck('/primary'),
    ...servers,
    'backend replicas',
    '  balance leastconn',
    // A replica may be behind anyway, so a slow agent is no reason to cut its queries.
    `  timeout check ${failoverTimeout}ms`,
    `  default-server ${INTERVALS.replicas}`,
    ...healthCheck(`/replica?behind=${MAX_READ_LAG}`),
    '  http-check disable-on-404',
    ...servers,
    ...(isMultiPrimary ? [...WRITERS_BACKEND, ...servers] : []),
    '',
  ].join('\n');
}

/**
 * Returns a server state file that marks all servers down (management guide, 9.3, `show servers state`). HAProxy
 * considers a server healthy until its first check, so it would otherwise treat each one as the primary.
 */
export function initialServerStates(spec: ProxySpec): string {
  const { members, socket } = spec;
  const lines = backendsOf(spec).flatMap((backend) =>
    members.map(({ id, port }) => `0 ${backend} 0 ${id} - 0 0 1 1 0 8 2 0 6 0 0 0 - ${port} -`),
  );
  return ['1', ...(socket === undefined ? lines : []), ''].join('\n');
}

/**
 * Returns the commands that set a server's address. HAProxy also considers a newly enabled server healthy, so it is
 * drained until it has been marked down.
 */
export function addressCommands({ id, host, port }: MemberAddress, spec: Backends = {}): string[] {
  return backendsOf(spec).flatMap((backend) =>
    ['state drain', `addr ${host} port ${port}`, 'health down', 'state ready'].map(
      (change) => `set server ${backend}/${id} ${change}`,
    ),
  );
}

/** Returns the commands that add a server to a running proxy, where it is disabled until it gets its `addressCommands`. */
export function addServerCommands(
  { id, host, port, agentPort }: ProxySpec['members'][number],
  spec: Backends,
): string[] {
  return backendsOf(spec).flatMap((backend) => {
    const name = `${backend}/${token(id, 'server')}`;
    // A server that is added at runtime gets nothing from `default-server`.
    const checks = `check port ${agentPort} ${INTERVALS[backend]} ${VERDICT}`;
    return [`add server ${name} ${address(host, port)} ${checks}`, `enable health ${name}`];
  });
}

/** Returns the commands that add a server whose address is known to a running proxy, and put it to use. */
export function addMemberCommands(member: ProxySpec['members'][number], spec: Backends): string[] {
  return [...addServerCommands(member, spec), ...addressCommands(member, spec)];
}

/** Returns the commands that stop checking and using a server, until it gets its `addressCommands` again. */
export function disableCommands(id: string, spec: Backends): string[] {
  return backendsOf(spec).map((backend) => `set server ${backend}/${id} state maint`);
}

/** Returns the health check lines. Agents reject a request without a Host header. */
function healthCheck(uri: string): string[] {
  return [
    '  option httpchk',
    `  http-check send meth GET uri ${quoted(uri)} ver HTTP/1.1 hdr Host agent hdr Connection close`,
    '  http-check send-state',
  ];
}
