/**
 * Generates the option file and arguments of a MariaDB server, for every topology. The server reads its data, options
 * and accounts only from its own folders, so nothing in /etc affects it. An acknowledged commit survives a kill and a
 * power cut. An application must see no other difference from a stock server than docs/guides/database-settings.md lists.
 */

import { join } from 'node:path';
import { UserError } from '@holdfast/base';
import { SQL_MODE } from '@holdfast/mariadb';
import type { DatabaseSettings } from '@holdfast/mariadb/options';
import { galeraLines, type GaleraOptions } from '../galera/options.ts';
import { binlogFileSize } from '../storage/binlog-retention.ts';
import { gcacheSize } from '../storage/gcache.ts';
import { FENCE } from '../site/fence.ts';
import { GROUP_CERTIFICATE } from '../accounts/database-accounts.ts';
import { quotedOption } from '../programs/option-file.ts';
import { SMALLEST_REDO_LOG } from '../programs/redo-log.ts';
import { MAX_CONNECTIONS } from '../settings/default-settings.ts';
import { optionLines } from '../settings/setting-syntax.ts';
import { restartSettings } from '../settings/restart-settings.ts';
import { ENFORCE_INNODB, EXEMPT_SERVICES } from '../tables/enforce-innodb.ts';

export interface ServerPaths {
  /** The data directory, created by `initialiseDataFolder`. */
  readonly data: string;
  /** The option file. */
  readonly defaults: string;
  /** The file with the SQL from `accountsSql`. It contains password hashes, so its mode is 0600. */
  readonly accounts: string;
  /** The key and certificate of a server that has none from a group. */
  readonly certificate: string;
}

/**
 * The inputs of the configuration. `folder` is the server's own folder, and `memory` is the buffer pool size in bytes.
 */
export interface ServerConfigOptions {
  readonly folder: string;
  readonly socketPath: string;
  readonly port: number;
  readonly memory: number;
  /** MariaDB refuses to run as root unless it is explicitly told to. */
  readonly runsAsRoot: boolean;
  /** The folder for the option and account files, which are rewritten at each start. The default is `folder`. */
  readonly scratch?: string;
  /** The address to listen on. The default is loopback, and `*` means every IPv4 and IPv6 address. */
  readonly bindAddress?: string;
  /** Set for a replication member. */
  readonly replication?: ReplicationOptions;
  /** Set for a Galera member. */
  readonly galera?: GaleraOptions;
  /** The database is backed up, so a single server and Galera write a binary log too. */
  readonly isArchived?: boolean | undefined;
  /** The application has several sites, so the server is closed to it until the backup process opens it. */
  readonly startsFenced?: boolean | undefined;
  /** An existing folder for the temporary files of large sorts and ALTER TABLE. The default is the system's. */
  readonly temporary?: string;
  /** The size of the volume in bytes, by which binary logs and the gcache are sized. Without it they get their smallest sizes. */
  readonly volumeSize?: number;
  /** The size of the redo log in bytes. The default is MariaDB's. */
  readonly redoLog?: number;
  /** The server offers TLS with `paths.certificate`. */
  readonly hasOwnCertificate?: boolean;
  /** The result of `formerDefaults`. */
  readonly formerDefaults?: string;
  /** The file's `database.settings`. Only those that need a restart become options; the init file sets the others. */
  readonly settings?: DatabaseSettings | undefined;
}

export interface ReplicationOptions {
  /** Unique for each member, and at least 1. */
  readonly serverId: number;
  /** A server that starts as a replica truncates the transactions that were unacknowledged when it exited. */
  readonly as: 'primary' | 'replica';
  /** The run id by which the other members know this start. */
  readonly runId: string;
  /** Its agent has not seen the last run end, so the host or the volume may have lost unsynced pages. */
  readonly isAgentsFirst?: boolean;
  /** The members share a machine that has fewer cores than members. */
  readonly lacksCores?: boolean;
}

/** The content of the option file, to be written to `paths.defaults`, and the arguments for `mariadbd`. */
export interface ServerConfig {
  readonly paths: ServerPaths;
  readonly defaultsFile: string;
  readonly args: readonly string[];
}

/** Linux stores a Unix socket's path in 108 bytes, including the terminating zero. */
const longestSocketPath = 107;

/** A member's TLS options. Without them MariaDB 11.4 generates a certificate at each start, which takes seconds. */
const certificateLines = ['ca', 'cert', 'key']
  .map((part) => `\nssl-${part} = ../${GROUP_CERTIFICATE}`)
  .join('');

/** A client on a lost node must not keep its locks for the kernel's two hours. See also lost-clients.ts. */
const KEEPALIVE_LINES = 'tcp-keepalive-time = 5\ntcp-keepalive-interval = 1\ntcp-keepalive-probes = 5\n';

/** Returns the paths for a server in `folder`, whose option and account files are in `scratch`. */
export function serverPaths(folder: string, scratch = folder): ServerPaths {
  return {
    data: join(folder, 'data'),
    defaults: join(scratch, 'server.cnf'),
    accounts: join(scratch, 'accounts.sql'),
    certificate: join(scratch, 'server.pem'),
  };
}

/**
 * Returns the options and arguments with which `mariadbd` is started directly.
 * @throws UserError if the socket path is longer than the system allows
 */
export function serverConfig(options: ServerConfigOptions): ServerConfig {
  if (Buffer.byteLength(options.socketPath) > longestSocketPath) {
    throw new UserError(
      `the database's socket ${options.socketPath} has a longer path than the system allows ` +
        `(${longestSocketPath} bytes): move the application to a folder with a shorter path`,
    );
  }
  const paths = serverPaths(options.folder, options.scratch);
  const args = [`--defaults-file=${paths.defaults}`];
  if (options.runsAsRoot) args.push('--user=root');
  return { paths, defaultsFile: defaultsFile(options, paths) + settingLines(options), args };
}

/** Reads the buffer pool size in bytes from an option file. */
export function memoryIn(options: string): number | undefined {
  const [, bytes] = /^innodb-buffer-pool-size = (\d+)$/m.exec(options) ?? [];
  return bytes === undefined ? undefined : Number(bytes);
}

/** Returns whether an option file turns the binary log on. */
export function writesBinlog(options: string): boolean {
  return /^log-bin = /m.test(options);
}

/** Returns whether Holdfast 0.5.0 or later wrote an option file. Earlier ones did not load this plugin. */
export function loadsLockPlugin(options: string): boolean {
  return /^plugin-load-add = metadata_lock_info$/m.test(options);
}

/** These come last, because a later line overrides an earlier one. */
function settingLines({
  redoLog = SMALLEST_REDO_LOG,
  formerDefaults = '',
  settings,
}: ServerConfigOptions): string {
  return `\ninnodb-log-file-size = ${redoLog}\n${formerDefaults}${optionLines(restartSettings(settings))}`;
}

/**
 * MariaDB's defaults for these buffers occupy 45 MB even when they are unused, so a small database gets smaller ones.
 * Every commit flushes the log buffer, only MyISAM tables use the key buffer, and only temporary tables on disk use
 * Aria's cache. From 2 GiB of `memory` on, all three have their defaults.
 */
function bufferLines(memory: number): string {
  const mebibytes = (share: number, least: number, most: number): string =>
    `${Math.min(most, Math.max(least, Math.floor((share * memory) / 2 ** 20)))}M`;
  return `innodb-log-buffer-size = ${mebibytes(1 / 32, 2, 16)}
key-buffer-size = ${mebibytes(1 / 16, 8, 128)}
aria-pagecache-buffer-size = ${mebibytes(1 / 4, 32, 128)}`;
}

function defaultsFile(options: ServerConfigOptions, paths: ServerPaths): string {
  const { replication, galera, volumeSize = 0 } = options;
  const value = quotedOption;
  const temporary = options.temporary === undefined ? '' : `tmpdir = ${value(options.temporary)}\n`;
  const tls =
    options.hasOwnCertificate === true
      ? `ssl-cert = ${value(paths.certificate)}\nssl-key = ${value(paths.certificate)}\n`
      : '';
  return `# Written by Holdfast at each start; changes here are lost.
[mariadbd]
datadir = ${value(paths.data)}
socket = ${value(options.socketPath)}
pid-file = ${value(join(paths.data, 'mariadbd.pid'))}
init-file = ${value(paths.accounts)}
${temporary}bind-address = ${options.bindAddress ?? '127.0.0.1'}
port = ${options.port}
skip-name-resolve
${options.bindAddress === undefined ? '' : KEEPALIVE_LINES}${tls}
# The value that accountsSql() is written for.
sql-mode = ${SQL_MODE}
character-set-server = utf8mb4
max-connections = ${MAX_CONNECTIONS}

# A single server's init file turns it on once the accounts exist, and a member's agent does so on the primary.
event-scheduler = OFF

# A commit is on the disk before it is acknowledged. A member's agent relaxes this while the server takes no writes.
innodb-flush-log-at-trx-commit = 1
innodb-doublewrite = ON
sync-binlog = 1

default-storage-engine = InnoDB
${(replication ?? galera) === undefined ? '' : ENFORCE_INNODB}

innodb-buffer-pool-size = ${options.memory}
${bufferLines(options.memory)}
innodb-fast-shutdown = 1
performance-schema = OFF

# It lists the holders of metadata locks. A server that lacks it still starts.
plugin-load-add = metadata_lock_info
${initConnectLine(options)}${replication === undefined ? archiveLines(options) : replicationLines(replication, volumeSize)}${galera === undefined ? '' : certificateLines + galeraLines(galera, gcacheSize(volumeSize))}`;
}

/**
 * Returns the option lines for a replication member.
 * - It starts read-only, until its agent assigns its role.
 * - A commit waits for the acknowledgement, without a timeout, before its changes become visible.
 * - A replica applies a commit group in parallel and keeps the commit order. A single thread would fall behind a busy
 *   primary, and a new primary must apply its backlog first. Without a core for each member, workers only add a third to
 *   the CPU time, so one thread is faster.
 * - Migrations may create triggers and functions. Replication is row-based, so they cannot give different results on a
 *   replica.
 * - From 11.4 on, a server purges no binary log unless a replica is connected to it. The last replica never has one, so
 *   that rule is turned off.
 * - A relay log is rotated with its source binary log, which happens between transactions. Its own size limit stays at
 *   the maximum, because that limit splits statements, and mariadb-binlog silently drops a split statement during a
 *   replay.
 */
function replicationLines(
  { serverId, as, runId, lacksCores }: ReplicationOptions,
  volumeSize: number,
): string {
  return `${certificateLines}
read-only = ON
server-id = ${serverId}
report-host = ${runId}
log-bin = binlog
relay-log = relay
log-slave-updates = ON
binlog-format = ROW
log-bin-trust-function-creators = ON
gtid-strict-mode = ON
skip-slave-start = ON
slave-parallel-threads = ${lacksCores === true ? 0 : 32}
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

/**
 * Returns the option lines for the binary log of a single server or a Galera member. All Galera members give a transaction the
 * same GTID, and writes that Galera does not replicate go to another domain.
 */
function archiveLines({ isArchived, galera, volumeSize = 0 }: ServerConfigOptions): string {
  if (isArchived !== true) return '';
  return `
log-bin = binlog
binlog-format = ROW
log-bin-trust-function-creators = ON
binlog-expire-logs-seconds = 604800
max-binlog-size = ${binlogFileSize(volumeSize)}
loose-slave-connections-needed-for-purge = 0
${galera === undefined ? '' : 'log-slave-updates = ON\nwsrep-gtid-mode = ON\nwsrep-gtid-domain-id = 0\ngtid-domain-id = 1\n'}`;
}

function initConnectLine({ startsFenced, galera }: ServerConfigOptions): string {
  const sql = startsFenced === true ? FENCE : galera && EXEMPT_SERVICES;
  return sql === undefined ? '' : `init-connect = "${sql}"\n`;
}
