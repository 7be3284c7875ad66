/**
 * One migrator at a time in a database: MariaDB's GET_LOCK, held by the very connection that runs the
 * statements. So it is held for as long as a statement runs on the server, even if its client is gone.
 * It is local to one node: migrators on different nodes of a Galera cluster are kept apart by the lease (lease.ts).
 */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import { OperationError } from '../base/errors.ts';
import { sleepOrThrow } from '../base/sleep.ts';
import { formerLockName, lockName } from './lock-name.ts';

/** Who holds the lock, as far as the account may see. */
export interface LockHolder {
  /** Number of the connection on the server. */
  readonly connection: number;
  /** Host and port it comes from. */
  readonly host?: string;
  /** Since when it has been doing what it does now, in seconds. */
  readonly seconds?: number;
}

export interface LockRequest {
  readonly database: string;
  /** How long to wait for another migrator, in ms. */
  readonly waitMs: number;
  readonly signal: AbortSignal;
  /** Called once for each holder. */
  readonly waiting: (holder: LockHolder | undefined) => void | Promise<void>;
}

/** How often it is tried, in ms: a wait inside the server could not be ended from here. */
const retryMs = 200;

/** Takes the lock. Throws `OperationError` when another holds it for longer than `waitMs`. */
export async function takeLock(connection: Connection, request: LockRequest): Promise<void> {
  const giveUpAt = performance.now() + request.waitMs;
  let known: number | undefined;
  while (!(await tryLock(connection, request.database))) {
    const holder = await lockHolder(connection, request.database);
    if (holder?.connection !== known) {
      known = holder?.connection;
      await request.waiting(holder);
    }
    if (performance.now() > giveUpAt) {
      throw new OperationError(
        `another migrator has been at work on ${request.database} for more than ${Math.round(request.waitMs / 1000)} s: ` +
          `${describeHolder(holder)}. Wait for it to end, or end it with KILL`,
      );
    }
    await sleepOrThrow(retryMs, request.signal);
  }
}

/** Who holds the lock now; none when nobody does. */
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

async function tryLock(connection: Connection, database: string): Promise<boolean> {
  const name = lockName(database);
  if (!(await getLock(connection, name))) return false;
  if (!(await meetsOlderRelease(connection, database))) return true;
  await connection.query('SELECT RELEASE_LOCK(?)', [name]);
  return false;
}

/**
 * Takes the lock that older releases know, too, where that is another one. It may be taken by a migrator of another
 * database. @returns whether one of an older release is at work on this one
 */
export async function meetsOlderRelease(connection: Connection, database: string): Promise<boolean> {
  const former = formerLockName(database);
  if (former === lockName(database) || (await getLock(connection, former))) return false;
  const [found] = await connection.query<RowDataPacket[]>(
    'SELECT 1 FROM information_schema.PROCESSLIST WHERE ID = IS_USED_LOCK(?) AND DB = ?',
    [former, database],
  );
  return found.length > 0;
}

/** GET_LOCK gives 1 for success, 0 for a timeout, NULL for an error. */
export async function getLock(connection: Connection, name: string, seconds = 0): Promise<boolean> {
  const [rows] = await connection.query<RowDataPacket[]>('SELECT GET_LOCK(?, ?) AS got', [name, seconds]);
  return Number(rows[0]?.['got']) === 1;
}

function describeHolder(holder: LockHolder | undefined): string {
  if (!holder) return 'it has just gone';
  const from = holder.host === undefined ? '' : ` from ${holder.host}`;
  return `connection ${holder.connection}${from}`;
}
