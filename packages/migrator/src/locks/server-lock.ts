/**
 * The first of the two migration locks: MariaDB's GET_LOCK, held by the same connection that runs the statements. It is
 * therefore held for as long as a statement runs on the server, even if the client is gone. It is local to one server,
 * so the lease (lease.ts) separates migrators on different Galera nodes.
 */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import { OperationError, sleepOrThrow } from '@holdfast/base';
import { lockName } from '@holdfast/mariadb';

/** The lock's holder, as far as the account may see it. */
export interface LockHolder {
  /** The connection id on the server. */
  readonly connection: number;
  /** The client's host and port. */
  readonly host?: string;
  /** How long it has been in its current state, in seconds. */
  readonly seconds?: number;
}

export interface ServerLockRequest {
  readonly database: string;
  /** How long to wait for another migrator, in ms. */
  readonly waitMs: number;
  readonly signal: AbortSignal;
  /** Called once for each holder. */
  readonly waiting: (holder: LockHolder | undefined) => void | Promise<void>;
}

/** The polling interval, in ms. A wait inside the server could not be cancelled from here. */
const retryMs = 200;

/**
 * Takes the lock.
 * @throws OperationError if another migrator holds it for longer than `waitMs`
 */
export async function takeLock(connection: Connection, request: ServerLockRequest): Promise<void> {
  const giveUpAt = performance.now() + request.waitMs;
  let known: number | undefined;
  while (!(await getLock(connection, lockName(request.database)))) {
    const holder = await lockHolder(connection, request.database);
    if (holder?.connection !== known) {
      known = holder?.connection;
      await request.waiting(holder);
    }
    if (performance.now() > giveUpAt) {
      throw new OperationError(
        `another migrator has been running on ${request.database} for more than ${Math.round(request.waitMs / 1000)} s: ` +
          `${describeHolder(holder)}. Wait for it to finish, or stop it with KILL`,
      );
    }
    await sleepOrThrow(retryMs, request.signal);
  }
}

/** Returns the lock's current holder, or undefined if it is free. */
export async function lockHolder(connection: Connection, database: string): Promise<LockHolder | undefined> {
  const [rows] = await connection.query<RowDataPacket[]>(
    `SELECT l.id, p.HOST AS host, p.TIME_MS AS ms FROM (SELECT IS_USED_LOCK(?) AS id) l
       LEFT JOIN information_schema.PROCESSLIST p ON p.ID = l.id`,
    [lockName(database)],
  );
  const row = rows[0];
  if (!row || row['id'] === null) return undefined;
  const isVisible = row['host'] !== null;
  return {
    connection: Number(row['id']),
    ...(isVisible ? { host: String(row['host']), seconds: Math.floor(Number(row['ms']) / 1000) } : {}),
  };
}

/** GET_LOCK returns 1 on success, 0 on a timeout and NULL on an error. */
export async function getLock(connection: Connection, name: string, seconds = 0): Promise<boolean> {
  const [rows] = await connection.query<RowDataPacket[]>('SELECT GET_LOCK(?, ?) AS got', [name, seconds]);
  return Number(rows[0]?.['got']) === 1;
}

function describeHolder(holder: LockHolder | undefined): string {
  if (!holder) return 'it has just finished';
  const from = holder.host === undefined ? '' : ` from ${holder.host}`;
  return `connection ${holder.connection}${from}`;
}
