/** What a member asks of its own server and tells it, as a primary and as a replica. */
import { keepingStatements } from '../erasure.ts';
import { GROUP_CERTIFICATE } from '../galera/group-certificate.ts';
import { placeOf, type MemberParts, type Upstream } from './member-parts.ts';
import type { ServerSession, Row } from './server-session.ts';
import { sequenceOf } from './gtid.ts';

export interface ReplicaStatus {
  /** Where it reads from, as `placeOf` writes it. */
  readonly follows: string;
  readonly receives: boolean;
  readonly applies: boolean;
  readonly receiveError: { readonly code: number; readonly text: string };
  readonly applyError: { readonly code: number; readonly text: string };
  /** What it has received, as a GTID, and what it has applied. */
  readonly received: string;
  /** Seconds behind by its own clock; undefined while it does not know. */
  readonly behind: number | undefined;
}

/** Undefined on a server that follows nobody. */
export async function replicaStatus(server: ServerSession): Promise<ReplicaStatus | undefined> {
  const [row] = await server.rows('SHOW SLAVE STATUS');
  if (row === undefined) return undefined;
  const behind = row['Seconds_Behind_Master'];
  return {
    follows: placeOf({ host: String(row['Master_Host']), port: Number(row['Master_Port']) }),
    receives: row['Slave_IO_Running'] === 'Yes',
    applies: row['Slave_SQL_Running'] === 'Yes',
    receiveError: { code: Number(row['Last_IO_Errno']), text: String(row['Last_IO_Error']) },
    applyError: { code: Number(row['Last_SQL_Errno']), text: String(row['Last_SQL_Error']) },
    received: String(row['Gtid_IO_Pos'] ?? ''),
    behind: behind === null || behind === undefined ? undefined : Number(behind),
  };
}

/**
 * Turns to another member, from what was applied last. A former primary counts what it has written itself as applied. Names are not
 * compared to the certificate, since whoever has it is a member.
 */
export async function turnTo(server: ServerSession, upstream: Upstream): Promise<void> {
  const { host, port, user, password, isEncrypted } = upstream;
  const certificate = ['CA', 'CERT', 'KEY'].map((part) => `MASTER_SSL_${part} = '../${GROUP_CERTIFICATE}'`);
  const encryption = isEncrypted
    ? `MASTER_SSL = 1, ${certificate.join(', ')}, MASTER_SSL_VERIFY_SERVER_CERT = 0`
    : 'MASTER_SSL = 0';
  await server.run('STOP SLAVE');
  await server.rows(
    `CHANGE MASTER TO MASTER_HOST = ?, MASTER_PORT = ?, MASTER_USER = ?, MASTER_PASSWORD = ?,
     MASTER_USE_GTID = SLAVE_POS, MASTER_DEMOTE_TO_SLAVE = 1, MASTER_CONNECT_RETRY = 1, MASTER_HEARTBEAT_PERIOD = 0.2,
     ${encryption}`,
    [host, port, user, password],
  );
}

/** What a replica had when it began to ask another server, and how often it had heard that there is nothing more. */
export interface Asking {
  readonly received: string;
  readonly silences: number;
}

/**
 * Asks the other member for what this one lacks, and acknowledges nothing: a primary that does not have it never says so to its
 * only acknowledging replica, and does not answer it any more (MariaDB 10.11).
 */
export async function ask(server: ServerSession): Promise<Asking> {
  const asking = { received: await server.text('@@gtid_slave_pos'), silences: await silences(server) };
  await server.run('SET GLOBAL rpl_semi_sync_slave_enabled = 0', 'START SLAVE IO_THREAD');
  return asking;
}

/** Whether the other member was seen to have it. */
export async function hasAnswered(server: ServerSession, asking: Asking): Promise<boolean> {
  const { received = '' } = (await replicaStatus(server)) ?? {};
  return !['', asking.received].includes(received) || (await silences(server)) > asking.silences;
}

/** Acknowledges what comes from now on. What it was only told until now is sent again. */
export async function follow(server: ServerSession): Promise<void> {
  await server.run(
    'STOP SLAVE',
    'SET GLOBAL rpl_semi_sync_slave_enabled = 1',
    keepingStatements('START SLAVE'),
  );
}

export async function startApplying(server: ServerSession): Promise<void> {
  await server.run(keepingStatements('START SLAVE SQL_THREAD'));
}

async function silences(server: ServerSession): Promise<number> {
  const [row] = await server.rows("SHOW GLOBAL STATUS LIKE 'Slave_received_heartbeats'");
  return Number(row?.['Value'] ?? 0);
}

/**
 * Takes writes from now on. Each is acknowledged only once another member has it, however long that takes, unless the primary is
 * to write alone; the setting `read_only` goes last.
 */
export async function open(server: ServerSession, { alone }: { readonly alone: boolean }): Promise<void> {
  await server.run(
    'STOP SLAVE',
    'RESET SLAVE ALL',
    // A start of the applier threads that was killed may have left another format.
    'SET GLOBAL binlog_format = ROW',
    `SET GLOBAL rpl_semi_sync_master_enabled = ${alone ? 0 : 1}`,
    'SET GLOBAL read_only = 0',
  );
}

/** The accounts with which the members read each other's binary logs. */
export function replicaAccounts({ order, replica }: MemberParts): string[] {
  return order.map((id) => replica(id).user);
}

/** Which of the accounts of other members may connect. It is written nowhere else, so it never waits for an acknowledgement. */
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

/** How acknowledgements go: transactions that got one, and sessions that wait for one. */
export interface Acknowledgements {
  readonly given: number;
  readonly waiting: number;
  readonly replicas: number;
}

export async function acknowledgements(server: ServerSession): Promise<Acknowledgements> {
  const rows = await server.rows("SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_master_%'");
  const values = new Map(
    rows.map((row) => [String(row['Variable_name']).toLowerCase(), Number(row['Value'])]),
  );
  const valueOf = (name: string): number => values.get(`rpl_semi_sync_master_${name}`) ?? 0;
  return { given: valueOf('yes_tx'), waiting: valueOf('wait_sessions'), replicas: valueOf('clients') };
}

/** By which starts of their servers the replicas are known that are connected. */
export async function connectedLives(server: ServerSession): Promise<ReadonlySet<string>> {
  return new Set((await server.rows('SHOW SLAVE HOSTS')).map((row) => String(row['Host'])));
}

/** Connections that other members read this server's writes from, by account. */
export async function readers(server: ServerSession): Promise<ReadonlyMap<string, number>> {
  const rows = await processes(server, "COMMAND LIKE 'Binlog Dump%'");
  return new Map(rows.map((row) => [String(row['user']), Number(row['id'])]));
}

/** All connections of these accounts: one that has just logged in may begin to read at any moment. */
export async function connectionsOf(server: ServerSession, accounts: readonly string[]): Promise<number[]> {
  const rows = await processes(server, "USER <> 'system user'");
  return rows.filter((row) => accounts.includes(String(row['user']))).map((row) => Number(row['id']));
}

/** Ends connections. One that has ended by itself is no loss. */
export async function end(server: ServerSession, connections: readonly number[]): Promise<void> {
  for (const id of connections) await server.rows(`KILL ${id}`).catch(() => undefined);
}

/** Connections of everybody but these accounts and the server itself. */
export async function othersThan(server: ServerSession, accounts: readonly string[]): Promise<number[]> {
  const rows = await processes(server, "USER NOT IN ('system user', 'event_scheduler')");
  return rows.filter((row) => !accounts.includes(String(row['user']))).map((row) => Number(row['id']));
}

async function processes(server: ServerSession, condition: string): Promise<readonly Row[]> {
  return server.rows(`SELECT ID AS id, USER AS user FROM information_schema.PROCESSLIST WHERE ${condition}`);
}

/** How many transactions its log of writes has. */
export async function written(server: ServerSession): Promise<number> {
  return sequenceOf(await server.text('@@gtid_binlog_pos'));
}

/** The GTID of its last transaction. A fresh clone has no binary log yet. */
export async function appliedPosition(server: ServerSession): Promise<string> {
  const logged = await server.text('@@GLOBAL.gtid_binlog_pos');
  return logged === '' ? server.text('@@GLOBAL.gtid_slave_pos') : logged;
}
