/**
 * Keeps the application from writing to a server whose site is not known to be the primary one. `read_only` already belongs to the
 * failover, so this uses `init_connect`, from which the administrator and the replicas are exempt.
 */
import { OperationError, pollUntil } from '@holdfast/base';
import type { ServerSession } from '@holdfast/mariadb';
import { adminUser, migratorUser } from '@holdfast/mariadb/accounts';
import { hexText } from '@holdfast/mariadb/sql';
import { killConnections, migratorConnections, processList } from '../cluster/connections.ts';
import { heartbeatUser, replicaUser } from '../accounts/database-accounts.ts';
import { EXEMPT_SERVICES } from '../tables/enforce-innodb.ts';
import { existsSync } from 'node:fs';
import { join } from 'node:path';

/** A running server may have the fence of an earlier release, so a fence is recognized by this text. */
export const FENCE_MESSAGE = 'this is not the primary site';

/** A service could leave a read-only session, so it is refused. A migrator may read, for `database shell` and `export`. */
export const FENCE: string =
  `IF USER() LIKE '${migratorUser}%' THEN SET SESSION TRANSACTION READ ONLY; ` +
  `ELSEIF USER() NOT LIKE '${heartbeatUser}@%' THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = '${FENCE_MESSAGE}'; END IF`;

const APPLICATION = `USER NOT IN ('system user', 'event_scheduler', '${adminUser}', '${heartbeatUser}') AND USER NOT LIKE '${replicaUser('%')}'`;

/** Its one row is a replica site's position in the archive. Restores replay nothing of its schema. */
export const POSITION_TABLE = 'holdfast_heartbeat.site';
/** The position while a transaction is applied that cannot commit together with it. */
export const UNCERTAIN = 'uncertain';

/** Begins the message of a failure that is the server's, and not that of a connection or of the store. */
export const SERVER_ERROR = "MariaDB's error";

export function hasPositionTable(data: string): boolean {
  return existsSync(join(data, `${POSITION_TABLE.replace('.', '/')}.frm`));
}

export function createPositionSql(position: string): string[] {
  return [
    'CREATE DATABASE IF NOT EXISTS holdfast_heartbeat',
    `CREATE TABLE IF NOT EXISTS ${POSITION_TABLE} (id INT PRIMARY KEY, position MEDIUMTEXT NOT NULL) ENGINE = InnoDB`,
    `REPLACE INTO ${POSITION_TABLE} VALUES (1, ${hexText(position)})`,
  ];
}

export async function isFenced(session: ServerSession): Promise<boolean> {
  return (await session.text('@@init_connect')).includes(FENCE_MESSAGE);
}

/** Returns the statement that runs a single server's events if neither maintenance nor the fence holds them. */
export function fencedSchedulerSql(isHeld: boolean): string {
  return `SET GLOBAL event_scheduler = ${isHeld ? 'OFF' : `IF(@@init_connect LIKE '%${FENCE_MESSAGE}%', 'OFF', 'ON')`}`;
}

/**
 * Connections keep what they got at their start, so they are closed.
 * @param startsEvents whether opening turns the event scheduler on; on a member its agent does that, and during maintenance nobody
 */
export async function setFence(
  session: ServerSession,
  isClosed: boolean,
  startsEvents: boolean,
): Promise<void> {
  const connections = async (): Promise<number[]> =>
    (await processList(session, APPLICATION)).map(({ id }) => Number(id));
  if (isClosed) await session.rows('SET GLOBAL init_connect = ?', [FENCE]);
  else await session.rows("SET GLOBAL init_connect = IF(@@GLOBAL.wsrep_on, ?, '')", [EXEMPT_SERVICES]);
  if (isClosed || startsEvents) await session.run(`SET GLOBAL event_scheduler = ${isClosed ? 'OFF' : 'ON'}`);
  const killed = isClosed ? await connections() : await migratorConnections(session);
  await killConnections(session, killed);
  // A connection that is killed during its commit still completes it.
  const haveEnded = async (): Promise<boolean> => (await connections()).every((id) => !killed.includes(id));
  if (isClosed && !(await pollUntil(haveEnded, { interval: 20, timeout: 20_000 })))
    throw new OperationError('a transaction of the application is still ending');
}

/** Returns the statements that drop the position that restored data has brought along, and store a new one if there is one. */
export function replacePositionSql(position: string | undefined): string[] {
  return [
    `DROP TABLE IF EXISTS ${POSITION_TABLE}`,
    ...(position === undefined ? [] : createPositionSql(position)),
  ];
}
