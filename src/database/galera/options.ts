/** How a server is told of its Galera cluster, as lines of its options file. Pure. */
import { hostAndPort } from '../../base/host-and-port.ts';
import { quotedOption } from '../option-file.ts';
import { DEFAULT_TIMEOUT } from '../replication/timeouts.ts';
import { GROUP_CERTIFICATE } from './group-certificate.ts';
import { positionText, type Position } from './position.ts';
import { TRANSFER_METHOD } from './transfer.ts';

export interface GroupPlace {
  readonly id: string;
  readonly host: string;
  /** Where it speaks with the others, and where it gets the writes that it lacks. */
  readonly groupPort: number;
  readonly transferPort: number;
}

export interface GaleraOptions {
  /** The file of the library. */
  readonly provider: string;
  readonly id: string;
  /** Where clients reach it. */
  readonly address: string;
  /** Of all members. */
  readonly places: readonly GroupPlace[];
  /** It begins the cluster, from this position of its data or as a new one; otherwise it joins the others. */
  readonly begins: boolean;
  readonly position: Position | undefined;
  /** How long a member may be unresponsive before a failover, 2000 by default; ms. */
  readonly failoverTimeout?: number;
}

/**
 * The agents decide who takes writes and who bootstraps the cluster, so it must not come back by itself from what each server
 * remembers of it (pc.recovery).
 */
const PROVIDER = {
  'socket.ssl': 'yes',
  'evs.inactive_check_period': 'PT0.1S',
  'pc.recovery': 'false',
  'pc.wait_prim_timeout': 'PT10S',
} as const;

/** In ms. Below this, the periods that follow from it would be shorter than Galera allows. */
const SHORTEST_FAILOVER_TIMEOUT = 1_000;

/**
 * The timeouts of Galera's group membership for a failover timeout in ms, as a value for `SET GLOBAL wsrep_provider_options`. An
 * unresponsive server is evicted after half of that time, since all writes wait until then. The install timeout comes last, because
 * Galera refuses one that is longer than the current inactive timeout.
 */
export function evsTimeouts(timeoutMs: number): string {
  const timeout = Math.max(timeoutMs, SHORTEST_FAILOVER_TIMEOUT);
  return providerOptions({
    'evs.suspect_timeout': period(timeout / 2),
    'evs.inactive_timeout': period(timeout * 2),
    'evs.install_timeout': period(timeout),
  });
}

/** These never grow with the timeout: a member whose timeouts are still short would evict one that sends keepalives rarely. */
function evsPeriods(timeoutMs: number): Record<string, string> {
  const timeout = Math.min(Math.max(timeoutMs, SHORTEST_FAILOVER_TIMEOUT), DEFAULT_TIMEOUT);
  return { 'evs.keepalive_period': period(timeout / 8), 'evs.join_retrans_period': period(timeout / 10) };
}

/** Galera takes durations in the form of ISO 8601. */
function period(ms: number): string {
  return `PT${Math.round(ms) / 1_000}S`;
}

function providerOptions(options: Readonly<Record<string, string | number>>): string {
  return Object.entries(options)
    .map(([name, value]) => `${name}=${value}`)
    .join(';');
}

/**
 * As with replicas, a server begins read-only, and is told by its agent that it takes writes. One server writes, so numbers of
 * AUTO_INCREMENT need no gaps to differ between servers. A schema change ends a copy that is made just then, which is tried again;
 * otherwise it would fail itself. With the plugin that MariaDB 11 has for the provider's options, the agent could not tell a
 * server to go on without the others.
 * @param gcacheSize in bytes
 */
export function galeraLines(options: GaleraOptions, gcacheSize: number): string {
  const { provider, id, address, places, begins, position, failoverTimeout = DEFAULT_TIMEOUT } = options;
  const { host = '', groupPort = 0, transferPort = 0 } = places.find((place) => place.id === id) ?? {};
  const provided = {
    base_port: groupPort,
    'gmcast.listen_addr': `tcp://${hostAndPort(host, groupPort)}`,
    'ist.recv_addr': hostAndPort(host, transferPort),
    ...Object.fromEntries(
      ['key', 'cert', 'ca'].map((part) => [`socket.ssl_${part}`, `../${GROUP_CERTIFICATE}`]),
    ),
    ...PROVIDER,
    ...evsPeriods(failoverTimeout),
    'gcache.size': gcacheSize,
  };
  const settings = `${providerOptions(provided)};${evsTimeouts(failoverTimeout)}`;
  const members = places.map((member) => hostAndPort(member.host, member.groupPort));
  return `
read-only = ON
binlog-format = ROW
log-bin-trust-function-creators = ON
innodb-autoinc-lock-mode = 2
wsrep-on = ON
loose-plugin-wsrep-provider = OFF
wsrep-provider = ${quotedOption(provider)}
wsrep-provider-options = ${quotedOption(settings)}
wsrep-cluster-name = holdfast
wsrep-cluster-address = gcomm://${members.join(',')}
wsrep-node-name = ${id}
wsrep-node-address = ${hostAndPort(host, groupPort)}
wsrep-node-incoming-address = ${address}
wsrep-slave-threads = 4
wsrep-auto-increment-control = OFF
# Refuses new tables whose rows Galera would not replicate. REPLICATE_MYISAM is no alternative: it loses prepared statements.
wsrep-mode = BF_ABORT_MARIABACKUP,STRICT_REPLICATION
wsrep-sst-method = ${TRANSFER_METHOD}
wsrep-sst-receive-address = ${hostAndPort(host, transferPort)}
${begins ? 'wsrep-new-cluster\n' : ''}${position === undefined ? '' : `wsrep-start-position = ${positionText(position)}\n`}`;
}
