/** How a server is told of its Galera cluster, as lines of its options file. Pure. */
import { hostAndPort } from '../../app/host-and-port.ts';
import { quotedOption } from '../option-file.ts';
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
}

/**
 * A server that is gone is left out after a second, since all writes wait until then. Who takes writes is decided by the agents,
 * which also say who begins: the cluster is not to come back by itself from what each server remembers of it (pc.recovery).
 */
const PROVIDER = {
  'socket.ssl': 'yes',
  'evs.keepalive_period': 'PT0.25S',
  'evs.inactive_check_period': 'PT0.1S',
  'evs.suspect_timeout': 'PT1S',
  'evs.inactive_timeout': 'PT4S',
  'evs.join_retrans_period': 'PT0.2S',
  'pc.recovery': 'false',
  'pc.wait_prim_timeout': 'PT10S',
  'gcache.size': '64M',
} as const;

/**
 * As with replicas, a server begins read-only, and is told by its agent that it takes writes. One server writes, so numbers of
 * AUTO_INCREMENT need no gaps to differ between servers. A schema change ends a copy that is made just then, which is tried again;
 * otherwise it would fail itself. With the plugin that MariaDB 11 has for the provider's options, the agent could not tell a
 * server to go on without the others.
 */
export function galeraLines(options: GaleraOptions): string {
  const { provider, id, address, places, begins, position } = options;
  const { host = '', groupPort = 0, transferPort = 0 } = places.find((place) => place.id === id) ?? {};
  const provided = {
    base_port: groupPort,
    'gmcast.listen_addr': `tcp://${hostAndPort(host, groupPort)}`,
    'ist.recv_addr': hostAndPort(host, transferPort),
    ...Object.fromEntries(
      ['key', 'cert', 'ca'].map((part) => [`socket.ssl_${part}`, `../${GROUP_CERTIFICATE}`]),
    ),
    ...PROVIDER,
  };
  const settings = Object.entries(provided).map(([name, value]) => `${name}=${value}`);
  const members = places.map((member) => hostAndPort(member.host, member.groupPort));
  return `
read-only = ON
binlog-format = ROW
log-bin-trust-function-creators = ON
innodb-autoinc-lock-mode = 2
wsrep-on = ON
loose-plugin-wsrep-provider = OFF
wsrep-provider = ${quotedOption(provider)}
wsrep-provider-options = ${quotedOption(settings.join(';'))}
wsrep-cluster-name = holdfast
wsrep-cluster-address = gcomm://${members.join(',')}
wsrep-node-name = ${id}
wsrep-node-address = ${hostAndPort(host, groupPort)}
wsrep-node-incoming-address = ${address}
wsrep-slave-threads = 4
wsrep-auto-increment-control = OFF
wsrep-mode = BF_ABORT_MARIABACKUP
wsrep-sst-method = ${TRANSFER_METHOD}
wsrep-sst-receive-address = ${hostAndPort(host, transferPort)}
${begins ? 'wsrep-new-cluster\n' : ''}${position === undefined ? '' : `wsrep-start-position = ${positionText(position)}\n`}`;
}
