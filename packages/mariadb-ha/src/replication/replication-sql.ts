/** The SQL that a replication member runs on its own server, as a primary and as a replica. */
import { errorNumber, type ServerSession } from '@holdfast/mariadb';
import { processList } from '../cluster/connections.ts';
import { sequenceOf } from './gtid.ts';
import { addressKey, type Upstream } from '../cluster/member.ts';
import { GROUP_CERTIFICATE } from '../accounts/database-accounts.ts';
import { keepingStatements } from '../accounts/erasure-procedure.ts';

/** MariaDB does not sync `master.info`, `relay-log.info` and the relay logs, so a power cut can leave any of them empty or missing. */
const UNREADABLE_REPLICA_FILES = 1201;

export interface ReplicaStatus {
  /** Its upstream, in the format of `addressKey`. */
  readonly follows: string;
  readonly receives: boolean;
  readonly applies: boolean;
  readonly receiveError: { readonly code: number; readonly text: string };
  readonly applyError: { readonly code: number; readonly text: string };
  /** The last GTID that it has received. */
  readonly received: string;
  /** `Seconds_Behind_Master`, or undefined while that is unknown. */
  readonly behind: number | undefined;
}

/** Returns undefined if the server has no upstream. */
export async function replicaStatus(server: ServerSession): Promise<ReplicaStatus | undefined> {
  const [row] = await server.rows('SHOW SLAVE STATUS');
  if (row === undefined) return undefined;
  const behind = row['Seconds_Behind_Master'];
  return {
    follows: addressKey({ host: String(row['Master_Host']), port: Number(row['Master_Port']) }),
    receives: row['Slave_IO_Running'] === 'Yes',
    applies: row['Slave_SQL_Running'] === 'Yes',
    receiveError: { code: Number(row['Last_IO_Errno']), text: String(row['Last_IO_Error']) },
    applyError: { code: Number(row['Last_SQL_Errno']), text: String(row['Last_SQL_Error']) },
    received: String(row['Gtid_IO_Pos'] ?? ''),
    behind: behind === null || behind === undefined ? undefined : Number(behind),
  };
}

/**
 * Points the server at a new upstream, starting from its last applied transaction. A former primary counts its own
 * writes as applied. The host name is not verified, since having the certificate proves membership.
 */
export async function changeUpstream(server: ServerSession, upstream: Upstream): Promise<void> {
  const { host, port, user, password } = upstream;
  const certificate = ['CA', 'CERT', 'KEY'].map((part) => `MASTER_SSL_${part} = '../${GROUP_CERTIFICATE}'`);
  await server.run('STOP SLAVE');
  // A demotion hangs for as long as any session is in MASTER_GTID_WAIT, which nothing can end while replication is stopped.
  const hasOwnWrites = (await appliedPosition(server)) !== (await server.text('@@GLOBAL.gtid_slave_pos'));
  const demotion = hasOwnWrites ? 'MASTER_DEMOTE_TO_SLAVE = 1,' : '';
  const change = (): Promise<unknown> =>
    server.rows(
      `CHANGE MASTER TO MASTER_HOST = ?, MASTER_PORT = ?, MASTER_USER = ?, MASTER_PASSWORD = ?,
       MASTER_USE_GTID = SLAVE_POS, ${demotion} MASTER_CONNECT_RETRY = 1, MASTER_HEARTBEAT_PERIOD = 0.2,
       MASTER_SSL = 1, ${certificate.join(', ')}, MASTER_SSL_VERIFY_SERVER_CERT = 0`,
      [host, port, user, password],
    );
  await change().catch(async (error: unknown) => {
    if (errorNumber(error) !== UNREADABLE_REPLICA_FILES) throw error;
    // The position is in a table, and CHANGE MASTER would delete the relay log anyway.
    await server.run('RESET SLAVE ALL');
    await change();
  });
}

/** A replica's position and its count of replication heartbeats when it began to probe an upstream. */
export interface UpstreamProbe {
  readonly received: string;
  readonly heartbeats: number;
}

/**
 * Probes the upstream by starting the I/O thread with semi-synchronous replication off. If a primary lacks the
 * requested position, it never reports that to its only semi-synchronous replica, and stops responding to it (MariaDB
 * 10.11).
 */
export async function probeUpstream(server: ServerSession): Promise<UpstreamProbe> {
  const probe = {
    received: await server.text('@@gtid_slave_pos'),
    heartbeats: await receivedHeartbeats(server),
  };
  await server.run('SET GLOBAL rpl_semi_sync_slave_enabled = 0', 'START SLAVE IO_THREAD');
  return probe;
}

/** Returns whether the upstream has accepted the position, by sending a transaction or a heartbeat. */
export async function hasUpstreamAccepted(server: ServerSession, probe: UpstreamProbe): Promise<boolean> {
  const { received = '' } = (await replicaStatus(server)) ?? {};
  return !['', probe.received].includes(received) || (await receivedHeartbeats(server)) > probe.heartbeats;
}

/** Starts semi-synchronous replication. Transactions that were received during the probe are fetched again. */
export async function startReplicating(server: ServerSession): Promise<void> {
  await server.run(
    'STOP SLAVE',
    'SET GLOBAL rpl_semi_sync_slave_enabled = 1',
    keepingStatements('START SLAVE'),
  );
}

export async function startApplying(server: ServerSession): Promise<void> {
  await server.run(keepingStatements('START SLAVE SQL_THREAD'));
}

async function receivedHeartbeats(server: ServerSession): Promise<number> {
  const [row] = await server.rows("SHOW GLOBAL STATUS LIKE 'Slave_received_heartbeats'");
  return Number(row?.['Value'] ?? 0);
}

/**
 * Makes the server a writable primary. Unless `alone` is set, each commit waits without a timeout until a replica has
 * it. `read_only` is cleared last.
 */
export async function openForWrites(
  server: ServerSession,
  { alone }: { readonly alone: boolean },
): Promise<void> {
  await server.run('STOP SLAVE', 'RESET SLAVE ALL');
  // Galera logs under one shared server id, which MariaDB leaves out of the position that a clone gets.
  if ((await binlogSequence(server)) > sequenceOf(await server.text('@@GLOBAL.gtid_current_pos')))
    await server.run('SET GLOBAL gtid_slave_pos = @@GLOBAL.gtid_binlog_pos');
  await server.run(
    // A start of the applier threads that was killed may have left another format.
    'SET GLOBAL binlog_format = ROW',
    `SET GLOBAL rpl_semi_sync_master_enabled = ${alone ? 0 : 1}`,
    'SET GLOBAL read_only = 0',
  );
}

/**
 * Unlocks the `allowed` replication accounts and locks the rest. This is not written to the binary log, so it never
 * waits for an acknowledgement.
 */
export async function allowOnly(
  server: ServerSession,
  accounts: readonly string[],
  allowed: readonly string[],
): Promise<void> {
  await server.run('SET SESSION sql_log_bin = 0');
  for (const user of accounts) {
    const state = allowed.includes(user) ? 'UNLOCK' : 'LOCK';
    for (const host of await hostsOf(server, user))
      await server.rows(`ALTER USER ?@? ACCOUNT ${state}`, [user, host]);
  }
  await server.run('SET SESSION sql_log_bin = 1');
}

async function hostsOf(server: ServerSession, user: string): Promise<string[]> {
  const rows = await server.rows('SELECT Host FROM mysql.global_priv WHERE User = ?', [user]);
  return rows.map((row) => String(row['Host']));
}

/** Semi-synchronous counters: acknowledged transactions, waiting sessions and connected replicas. */
export interface Acknowledgements {
  readonly total: number;
  readonly waiting: number;
  readonly replicas: number;
}

export async function acknowledgements(server: ServerSession): Promise<Acknowledgements> {
  const rows = await server.rows("SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_master_%'");
  const values = new Map(
    rows.map((row) => [String(row['Variable_name']).toLowerCase(), Number(row['Value'])]),
  );
  const valueOf = (name: string): number => values.get(`rpl_semi_sync_master_${name}`) ?? 0;
  return { total: valueOf('yes_tx'), waiting: valueOf('wait_sessions'), replicas: valueOf('clients') };
}

/** Returns the run ids of the connected replicas. */
export async function connectedRunIds(server: ServerSession): Promise<ReadonlySet<string>> {
  return new Set((await server.rows('SHOW SLAVE HOSTS')).map((row) => String(row['Host'])));
}

/** Returns the ids of the replication connections, by account. */
export async function replicationConnections(server: ServerSession): Promise<ReadonlyMap<string, number>> {
  const rows = await processList(server, "COMMAND LIKE 'Binlog Dump%'");
  return new Map(rows.map((row) => [String(row['user']), Number(row['id'])]));
}

/** Returns the sequence number of the last transaction in the binary log. */
export async function binlogSequence(server: ServerSession): Promise<number> {
  return sequenceOf(await server.text('@@gtid_binlog_pos'));
}

/** Returns the GTID of the last applied transaction. A fresh clone has no binary log yet. */
export async function appliedPosition(server: ServerSession): Promise<string> {
  const logged = await server.text('@@GLOBAL.gtid_binlog_pos');
  return logged === '' ? server.text('@@GLOBAL.gtid_slave_pos') : logged;
}
