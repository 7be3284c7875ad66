/** Generates the Galera section of a server's option file. Pure. */
import { hostAndPort } from '@holdfast/base/network';
import type { DatabaseLease } from '../cluster/lease.ts';
import { DEFAULT_TIMEOUT } from '../cluster/timeouts.ts';
import { positionText, type GaleraPosition } from './position.ts';
import { SST_METHOD } from './sst-script.ts';
import { GROUP_CERTIFICATE } from '../accounts/database-accounts.ts';
import { quotedOption } from '../programs/option-file.ts';

/** The value of `wsrep_sync_wait` that covers every kind of statement. */
const ALL_STATEMENTS = 15;

export interface GaleraAddress {
  readonly id: string;
  readonly host: string;
  /** The ports for group communication and for IST. */
  readonly groupPort: number;
  readonly transferPort: number;
}

export interface GaleraOptions {
  /** The path of the Galera library. */
  readonly provider: string;
  readonly id: string;
  /** The address at which clients reach the server. */
  readonly address: string;
  /** The addresses of all members. */
  readonly members: readonly GaleraAddress[];
  /**
   * Whether the server bootstraps the cluster instead of joining it. Without a position it bootstraps a new cluster.
   */
  readonly begins: boolean;
  readonly position: GaleraPosition | undefined;
  /** How long a member may be unresponsive before a failover, in ms. The default is 2000. */
  readonly failoverTimeout?: number;
  /** What that has grown to. The agent can set it only once the server has caught up, which is too late under overload. */
  readonly currentTimeout?: number | undefined;
  /** Whether other servers may accept writes at the same time. */
  readonly isMultiPrimary?: boolean;
}

/**
 * The agents decide which server accepts writes and which one bootstraps, so Galera must not restore the primary
 * component by itself (pc.recovery).
 *
 * If the other servers cannot apply a write, it is they who leave (gcs.vote_policy). By default they would outvote the server that
 * has acknowledged it, as after a schema change that gave each server other keys.
 */
const PROVIDER = {
  'socket.ssl': 'yes',
  'evs.inactive_check_period': 'PT0.1S',
  'gcs.vote_policy': 1,
  'pc.recovery': 'false',
  'pc.wait_prim_timeout': 'PT10S',
} as const;

/** With only one writer, AUTO_INCREMENT values need no gaps between servers. */
const SINGLE_WRITER = 'wsrep-auto-increment-control = OFF';

/**
 * Each server takes its own AUTO_INCREMENT values. Causal reads let a client use any connection for its next statement.
 * An autocommit statement that loses a conflict can safely be run again.
 */
const MULTI_PRIMARY = `wsrep-auto-increment-control = ON
wsrep-sync-wait = ${ALL_STATEMENTS}
wsrep-retry-autocommit = 4`;

/** Below this many ms, the derived periods would be shorter than Galera allows. */
const SHORTEST_FAILOVER_TIMEOUT = 1_000;

/**
 * Returns the timeout from which a member derives Galera's, in ms. It grows with the member's own load, but only to twice the
 * lease's. Beyond that, the other members would give up on a new view before this one suspects an unresponsive server, and
 * all of them would lose quorum.
 */
export function evictionTimeout(
  own: number,
  { state, timeouts }: Pick<DatabaseLease, 'state' | 'timeouts'>,
): number {
  // Without a primary, nobody makes the lease's timeout grow.
  return timeouts === null || state === 'released' ? own : Math.min(own, 2 * timeouts.current);
}

/**
 * Converts a failover timeout in ms to Galera's membership timeouts, as a value for `SET GLOBAL
 * wsrep_provider_options`. An unresponsive server is evicted after half of that time, since all writes wait until then.
 * The install timeout comes last, because Galera refuses one that is longer than the current inactive timeout.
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

/** Formats a duration in ISO 8601, as Galera expects. */
function period(ms: number): string {
  return `PT${Math.round(ms) / 1_000}S`;
}

function providerOptions(options: Readonly<Record<string, string | number>>): string {
  return Object.entries(options)
    .map(([name, value]) => `${name}=${value}`)
    .join(';');
}

/**
 * Returns the option lines for a Galera server.
 * - Like a replica, it starts read-only until its agent makes it the writer.
 * - A schema change aborts a clone in progress, which is then retried. Otherwise the schema change would fail.
 * - MariaDB 11's wsrep-provider plugin is off, because with it the agent could not bootstrap a running server.
 *
 * @param gcacheSize in bytes
 */
export function galeraLines(options: GaleraOptions, gcacheSize: number): string {
  const { provider, id, address, members, begins, position, failoverTimeout = DEFAULT_TIMEOUT } = options;
  const { host = '', groupPort = 0, transferPort = 0 } = members.find((address) => address.id === id) ?? {};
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
  const settings = `${providerOptions(provided)};${evsTimeouts(options.currentTimeout ?? failoverTimeout)}`;
  const cluster = members.map((member) => hostAndPort(member.host, member.groupPort));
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
wsrep-cluster-address = gcomm://${cluster.join(',')}
wsrep-node-name = ${id}
wsrep-node-address = ${hostAndPort(host, groupPort)}
wsrep-node-incoming-address = ${address}
wsrep-slave-threads = 4
${options.isMultiPrimary === true ? MULTI_PRIMARY : SINGLE_WRITER}
# Refuses new tables whose rows Galera would not replicate. REPLICATE_MYISAM is no alternative: it loses prepared statements.
wsrep-mode = BF_ABORT_MARIABACKUP,STRICT_REPLICATION
wsrep-sst-method = ${SST_METHOD}
wsrep-sst-receive-address = ${hostAndPort(host, transferPort)}
${begins ? 'wsrep-new-cluster\n' : ''}${position === undefined ? '' : `wsrep-start-position = ${positionText(position)}\n`}`;
}
