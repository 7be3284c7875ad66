/**
 * A connection that is reset loses its locks. Another one of the same migrator has the lock of migrators meanwhile: a server
 * gives a lock to who waits for it at the moment when it is released, and other migrators only try.
 */

import { setTimeout as delay } from 'node:timers/promises';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { OperationError } from '../base/errors.ts';
import { getLock, meetsOlderRelease } from './lock.ts';
import { lockName } from './lock-name.ts';

export interface Lending {
  /** Has the lock. */
  readonly connection: Connection;
  /** To the same server. */
  readonly other: Connection;
  readonly database: string;
}

/** How long a connection waits for a lock that is about to be given to it, in s. */
const handOverSeconds = 20;
/** Between two looks at whether it waits, in ms. */
const pollMs = 1;

/** Does what makes `connection` lose its lock, which it has again afterwards. */
export async function lendLock(
  { connection, other, database }: Lending,
  lose: () => Promise<unknown>,
): Promise<void> {
  const name = lockName(database);
  await passLock(name, { from: connection, to: other }, lose);
  await passLock(name, { from: other, to: connection }, () => other.query('SELECT RELEASE_LOCK(?)', [name]));
  await meetsOlderRelease(connection, database);
}

async function passLock(
  name: string,
  { from, to }: { readonly from: Connection; readonly to: Connection },
  release: () => Promise<unknown>,
): Promise<void> {
  const taken = getLock(to, name, handOverSeconds);
  const isSettled = taken.then(
    () => true,
    () => true,
  );
  for (let isReady = false; !isReady;)
    isReady =
      (await waitsForLock(from, to.threadId)) || (await Promise.race([isSettled, delay(pollMs, false)]));
  await release();
  if (!(await taken)) throw new OperationError('another migrator has taken the lock; it goes on');
}

/** The session may have been set to refuse a query, but never this. */
async function waitsForLock(connection: Connection, thread: number): Promise<boolean> {
  const [rows] = await connection.query<RowDataPacket[]>('SHOW PROCESSLIST');
  return rows.some((row) => Number(row['Id']) === thread && row['State'] === 'User lock');
}
