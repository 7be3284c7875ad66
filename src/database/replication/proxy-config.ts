/**
 * Two addresses that never change, in front of servers whose roles do: one for writes, at which nobody but the primary ever
 * answers, and one for reads. HAProxy asks the agents; a server that loses its role loses its connections.
 */
import { address, quoted, token } from '../../routing/router/config/haproxy-words.ts';
import type { MemberAddress } from './member-parts.ts';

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

/**
 * An agent that does not answer for a second is none: less than the time after which another member may take over.
 * As long as no replica can be read from, reads go to the primary.
 * @param statesFile has what `firstStates` says
 */
export function proxyConfig(spec: ProxySpec, statesFile: string): string {
  const { host, writePort, readPort, members, socket } = spec;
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
    '  timeout check 1s',
    '  timeout client 8h',
    '  timeout server 8h',
    '  default-server inter 200ms fastinter 50ms downinter 50ms fall 1 rise 1 on-marked-down shutdown-sessions',
    'frontend writes',
    `  bind ${address(host, writePort)}`,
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
    ...asked(`/replica?behind=${MOST_BEHIND}`),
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
  ];
}
