/**
 * How one MariaDB server of its own is configured. Everything it reads lies in folders of its own:
 * the data, the options and the accounts. The options file is the only one that is read, so nothing in
 * /etc changes what the server does. A commit that was acknowledged survives a kill and a power cut.
 */

import { join } from 'node:path';
import { UserError } from '../base/errors.ts';
import { GROUP_CERTIFICATE } from './galera/group-certificate.ts';
import { galeraLines, type GaleraOptions } from './galera/options.ts';
import { quotedOption } from './option-file.ts';
import { binlogFileSize } from './storage/binlog-retention.ts';
import { gcacheSize } from './storage/gcache.ts';

/** Where the parts of one server lie. */
export interface ServerPaths {
  /** The data folder, as made by `initialiseDataFolder`. */
  readonly data: string;
  /** The options file. */
  readonly defaults: string;
  /** The SQL of `accountsSql`; holds password hashes, so its mode is 0600. */
  readonly accounts: string;
}

/** What is decided outside: `folder` is the server's own folder, `memory` the buffer pool in bytes. */
export interface SingleServerOptions {
  readonly folder: string;
  readonly socketPath: string;
  readonly port: number;
  readonly memory: number;
  /** A server that is run by root refuses to start unless told that this is meant. */
  readonly runsAsRoot: boolean;
  /** Where options and accounts lie when not in `folder`; they are written anew at each start. */
  readonly scratch?: string;
  /** Where it listens; without it on this machine only. `*`: on every address, IPv4 and IPv6. */
  readonly bindAddress?: string;
  /** For one of several servers of a database. */
  readonly replication?: ReplicationOptions;
  /** For one of several servers that form a Galera cluster. */
  readonly galera?: GaleraOptions;
  /** Where large sorts and table changes put their files; must exist. Without it the system's place. */
  readonly temporary?: string;
  /** The size of the volume in bytes, by which binary logs and the gcache are sized. Without it they get their smallest sizes. */
  readonly volumeSize?: number;
}

export interface ReplicationOptions {
  /** Different for each member; at least 1. */
  readonly serverId: number;
  /** As a replica it takes back what nobody has acknowledged before it ended. */
  readonly as: 'primary' | 'replica';
  /** By which the others know this start. */
  readonly life: string;
  /** The certificate of the members lies beside the data. */
  readonly isEncrypted: boolean;
}

/** The content of the options file (to be written at `paths.defaults`) and the arguments of `mariadbd`. */
export interface SingleServer {
  readonly paths: ServerPaths;
  readonly defaultsFile: string;
  readonly args: readonly string[];
}

/** Linux keeps the path of a Unix socket in 108 bytes, the last of which is zero. */
const longestSocketPath = 107;

/** Of a member. Without them MariaDB 11.4 makes a certificate at each start, which takes seconds. */
const certificateLines = ['ca', 'cert', 'key']
  .map((part) => `\nssl-${part} = ../${GROUP_CERTIFICATE}`)
  .join('');

/** The paths of the server whose own folder is `folder`, with options and accounts in `scratch`. */
export function serverPaths(folder: string, scratch = folder): ServerPaths {
  return {
    data: join(folder, 'data'),
    defaults: join(scratch, 'server.cnf'),
    accounts: join(scratch, 'accounts.sql'),
  };
}

/**
 * Decides options and arguments; `mariadbd` is started with them directly.
 * Throws `UserError` when the socket's path is longer than the system allows.
 */
export function singleServer(options: SingleServerOptions): SingleServer {
  if (Buffer.byteLength(options.socketPath) > longestSocketPath) {
    throw new UserError(
      `the database's socket ${options.socketPath} has a longer path than the system allows ` +
        `(${longestSocketPath} bytes): move the application to a folder with a shorter path`,
    );
  }
  const paths = serverPaths(options.folder, options.scratch);
  const args = [`--defaults-file=${paths.defaults}`];
  if (options.runsAsRoot) args.push('--user=root');
  return { paths, defaultsFile: defaultsFile(options, paths), args };
}

/** The buffer pool in bytes, as an options file has it. */
export function memoryIn(options: string): number | undefined {
  const [, bytes] = /^innodb-buffer-pool-size = (\d+)$/m.exec(options) ?? [];
  return bytes === undefined ? undefined : Number(bytes);
}

function defaultsFile(options: SingleServerOptions, paths: ServerPaths): string {
  const { replication, galera, volumeSize = 0 } = options;
  const value = quotedOption;
  const temporary = options.temporary === undefined ? '' : `tmpdir = ${value(options.temporary)}\n`;
  return `# Written by Holdfast at each start; changes here are lost.
[mariadbd]
datadir = ${value(paths.data)}
socket = ${value(options.socketPath)}
pid-file = ${value(join(paths.data, 'mariadbd.pid'))}
init-file = ${value(paths.accounts)}
${temporary}bind-address = ${options.bindAddress ?? '127.0.0.1'}
port = ${options.port}
skip-name-resolve

# The value that accountsSql() is written for.
sql-mode = STRICT_TRANS_TABLES,ERROR_FOR_DIVISION_BY_ZERO,NO_AUTO_CREATE_USER,NO_ENGINE_SUBSTITUTION
character-set-server = utf8mb4
max-connections = 500

# A commit is on the disk before it is acknowledged.
innodb-flush-log-at-trx-commit = 1
innodb-doublewrite = ON
sync-binlog = 1

# Rows of a statement that failed, or of a connection that was lost, are never half there.
default-storage-engine = InnoDB
innodb-rollback-on-timeout = ON

innodb-buffer-pool-size = ${options.memory}
innodb-fast-shutdown = 1
performance-schema = OFF
${replication === undefined ? '' : replicationLines(replication, volumeSize)}${galera === undefined ? '' : certificateLines + galeraLines(galera, gcacheSize(volumeSize))}`;
}

/**
 * A member begins read-only, and is told by its agent what it is. A commit waits for the acknowledgement before anybody sees
 * what it has changed, however long that takes. A replica applies together what was committed together, in the same order: one
 * thread alone would fall behind a busy primary, and whoever takes over has to apply the rest first. Migrations may make
 * triggers and functions: rows are replicated, not statements, so they cannot come out differently elsewhere. From 11.4 on a server
 * purges no binary log unless a replica is connected to it, and none ever is to the last replica, so that rule is turned off.
 *
 * A relay log is rotated with the binary log that it is read from, which happens between transactions. Its own limit stays at the
 * maximum, because that one splits a statement, and mariadb-binlog silently drops such a statement when the relay log is replayed.
 */
function replicationLines(
  { serverId, as, life, isEncrypted }: ReplicationOptions,
  volumeSize: number,
): string {
  return `${isEncrypted ? certificateLines : ''}
read-only = ON
server-id = ${serverId}
report-host = ${life}
log-bin = binlog
relay-log = relay
log-slave-updates = ON
binlog-format = ROW
log-bin-trust-function-creators = ON
gtid-strict-mode = ON
skip-slave-start = ON
slave-parallel-threads = 8
slave-parallel-mode = conservative
slave-net-timeout = 10
binlog-expire-logs-seconds = 604800
max-binlog-size = ${binlogFileSize(volumeSize)}
max-relay-log-size = 1G
loose-slave-connections-needed-for-purge = 0
init-rpl-role = ${as === 'primary' ? 'MASTER' : 'SLAVE'}
rpl-semi-sync-slave-enabled = ON
rpl-semi-sync-slave-kill-conn-timeout = 1
rpl-semi-sync-master-wait-point = AFTER_SYNC
rpl-semi-sync-master-timeout = 18446744073709551615
rpl-semi-sync-master-wait-no-slave = ON
`;
}
