/**
 * Two addresses that never change, in front of servers whose roles do: one for writes, at which nobody but the primary ever
 * answers, and one for reads. HAProxy asks the agents; a server that loses its role loses its connections.
 */
import { address, quoted, token } from '../../routing/router/config/haproxy-words.ts';
import type { MemberAddress } from './member-parts.ts';
import { DEFAULT_TIMEOUT } from './timeouts.ts';

export interface ProxySpec {
  /** Where it listens. */
  readonly host: string;
  readonly writePort: number;
  readonly readPort: number;
  readonly members: readonly (MemberAddress & { readonly agentPort: number })[];
  /** `database.failoverTimeout`, from which the timeouts of the health checks follow; ms. */
  readonly failoverTimeout?: number;
  /** With it servers get their addresses over this runtime socket, and are not used before. */
  readonly socket?: string;
}

/** How far behind a replica may be that is read from; s. */
const MOST_BEHIND = 10;

/** The backends, each with all servers. */
const BACKENDS = ['primary', 'replicas'] as const;

/** So many health checks in a row have to fail, so that one lost packet cuts no connection. */
export const FALL = 2;

/** All of them together take less than the time after which another member may take over; ms. */
export function checkTimeout(failoverTimeout: number): number {
  return Math.round((0.7 * failoverTimeout) / FALL);
}

/**
 * A proxy that has been frozen learns of a new primary before the checks of the old one have timed out. It refuses connections until
 * then, so that nobody writes at the new primary while others still read at the old one.
 * As long as no replica can be read from, reads go to the primary.
 * @param statesFile has what `firstStates` says
 */
export function proxyConfig(spec: ProxySpec, statesFile: string): string {
  const { host, writePort, readPort, members, socket, failoverTimeout = DEFAULT_TIMEOUT } = spec;
  const isTold = socket !== undefined;
  const servers = members.map(
    // HAProxy takes another address only of the kind that it has.
    ({ id, port, agentPort, ...member }) =>
      `  server ${token(id, 'server')} ${address(isTold ? host : member.host, port)} check port ${agentPort}` +
      (isTold ? ' disabled' : ''),
  );
  return [
    'global',
    '  fd-hard-limit 50000',
    '  max-spread-checks 1',
    `  server-state-file ${quoted(statesFile)}`,
    ...(isTold ? [`  stats socket ${quoted(socket)} mode 600 level admin`] : []),
    'defaults',
    '  load-server-state-from-file global',
    '  mode tcp',
    '  option redispatch 1',
    '  option clitcpka',
    '  option srvtcpka',
    '  retries 3',
    '  timeout connect 1s',
    `  timeout check ${checkTimeout(failoverTimeout)}ms`,
    '  timeout client 8h',
    '  timeout server 8h',
    `  default-server inter 200ms fastinter 20ms downinter 20ms fall ${FALL} rise 1 on-marked-down shutdown-sessions`,
    'frontend writes',
    `  bind ${address(host, writePort)}`,
    '  tcp-request connection reject if { nbsrv(primary) gt 1 }',
    '  default_backend primary',
    'frontend reads',
    `  bind ${address(host, readPort)}`,
    '  use_backend replicas if { nbsrv(replicas) gt 0 }',
    '  default_backend primary',
    'backend primary',
    ...asked('/primary'),
    // An agent of an earlier version, which gives another server a copy, keeps the connections that it has.
    '  http-check disable-on-404',
    ...servers,
    'backend replicas',
    '  balance leastconn',
    // A replica may be behind anyway, so a slow agent is no reason to cut its queries.
    `  timeout check ${failoverTimeout}ms`,
    '  default-server inter 500ms fastinter 200ms downinter 500ms',
    ...asked(`/replica?behind=${MOST_BEHIND}`),
    '  http-check disable-on-404',
    ...servers,
    '',
  ].join('\n');
}

/**
 * HAProxy takes a server for well until its first check, so it would take each for the primary. This calls them down, in the form of
 * `show servers state` (management guide, 9.3).
 */
export function firstStates({ members, socket }: ProxySpec): string {
  const lines = BACKENDS.flatMap((backend) =>
    members.map(({ id, port }) => `0 ${backend} 0 ${id} - 0 0 1 1 0 8 2 0 6 0 0 0 - ${port} -`),
  );
  return ['1', ...(socket === undefined ? lines : []), ''].join('\n');
}

/** Gives a server its address. HAProxy takes one that is enabled for well, too: it gets nobody until it has been called down. */
export function addressCommands({ id, host, port }: MemberAddress): string[] {
  return BACKENDS.flatMap((backend) =>
    ['state drain', `addr ${host} port ${port}`, 'health down', 'state ready'].map(
      (change) => `set server ${backend}/${id} ${change}`,
    ),
  );
}

/** Agents answer nobody who names no host. */
function asked(uri: string): string[] {
  return [
    '  option httpchk',
    `  http-check send meth GET uri ${quoted(uri)} ver HTTP/1.1 hdr Host agent hdr Connection close`,
    '  http-check send-state',
  ];
}
