/**
 * Resetting a connection releases its locks, so the migrator's second connection holds the migration lock meanwhile.
 * This is safe because the server grants a released lock to a waiter at once, and other migrators only poll without
 * waiting.
 */

import { setTimeout as delay } from 'node:timers/promises';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { OperationError } from '../../base/errors.ts';
import { getLock } from './server-lock.ts';
import { lockName } from '../../database/lock-name.ts';

export interface LockTransfer {
  /** The connection that holds the lock. */
  readonly connection: Connection;
  /** A second connection to the same server. */
  readonly other: Connection;
  readonly database: string;
}

/** How long a connection waits for the lock that is being passed to it, in seconds. */
const transferSeconds = 20;
/** The interval between checks that the other connection is waiting, in ms. */
const pollMs = 1;

/** Runs `lose`, which makes `connection` release its lock, and gives the lock back to it afterwards. */
export async function lendLock(
  { connection, other, database }: LockTransfer,
  lose: () => Promise<unknown>,
): Promise<void> {
  const name = lockName(database);
  await passLock(name, { from: connection, to: other }, lose);
  await passLock(name, { from: other, to: connection }, () => other.query('SELECT RELEASE_LOCK(?)', [name]));
}

async function passLock(
  name: string,
  { from, to }: { readonly from: Connection; readonly to: Connection },
  release: () => Promise<unknown>,
): Promise<void> {
  const taken = getLock(to, name, transferSeconds);
  const isSettled = taken.then(
    () => true,
    () => true,
  );
  for (let isReady = false; !isReady;)
    isReady =
      (await waitsForLock(from, to.threadId)) || (await Promise.race([isSettled, delay(pollMs, false)]));
  await release();
  if (!(await taken)) throw new OperationError('another migrator has taken the lock and continues the run');
}

/** Uses SHOW PROCESSLIST, because a migration's session settings can make a SELECT fail but not this. */
async function waitsForLock(connection: Connection, thread: number): Promise<boolean> {
  const [rows] = await connection.query<RowDataPacket[]>('SHOW PROCESSLIST');
  return rows.some((row) => Number(row['Id']) === thread && row['State'] === 'User lock');
}
