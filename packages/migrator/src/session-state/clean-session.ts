/**
 * Gives every file the same fresh session as the first one. The protocol's reset clears settings, variables, temporary
 * tables and prepared statements. It keeps the role and releases all locks, so both need extra handling.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { OperationError } from '@holdfast/base';
import { lockName } from '@holdfast/mariadb';
import { quotedName } from '@holdfast/mariadb/sql';
import {
  readSession,
  restoreSession,
  type DatabaseTarget,
  type SqlSessionSettings,
} from '../connection/connect.ts';
import type { SecondConnection } from '../connection/second-connection.ts';
import { readOwnWrites } from '../locks/hold-locks.ts';
import { getLock } from '../locks/server-lock.ts';

interface LockTransfer {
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

export class CleanSession {
  readonly settings: SqlSessionSettings;
  readonly #target: DatabaseTarget;
  readonly #beside: SecondConnection;
  /** The original role, quoted for SET ROLE. */
  readonly #role: string;

  private constructor(
    target: DatabaseTarget,
    beside: SecondConnection,
    { settings, role }: { settings: SqlSessionSettings; role: string },
  ) {
    this.#target = target;
    this.#beside = beside;
    this.settings = settings;
    this.#role = role;
  }

  /** Sets up a newly opened connection. */
  static async begin(target: DatabaseTarget, beside: SecondConnection): Promise<CleanSession> {
    const { connection } = target;
    const settings = await readSession(connection);
    await restoreSession(connection, settings);
    return new CleanSession(target, beside, { settings, role: await currentRole(connection) });
  }

  /**
   * Resets the session to that state. The caller must hold the migration lock, and no other migrator can take it
   * meanwhile.
   * @param isCluster whether the server is a Galera node
   */
  async renew(isCluster: boolean): Promise<void> {
    const { connection } = this.#target;
    await lendLock({ ...this.#target, other: await this.#beside.connection() }, () => connection.reset());
    await connection.query(`SET ROLE ${this.#role}`);
    await restoreSession(connection, this.settings);
    if (isCluster) await readOwnWrites(this.#target);
  }
}

async function currentRole(connection: Connection): Promise<string> {
  const [[found]] = await connection.query<RowDataPacket[]>('SELECT CURRENT_ROLE() AS role');
  const role: unknown = found?.['role'];
  return typeof role === 'string' ? quotedName(role) : 'NONE';
}

/**
 * Resetting a connection releases its locks, so the migrator's second connection holds the migration lock meanwhile.
 * This is safe because the server grants a released lock to a waiter at once, and other migrators only poll without
 * waiting.
 * Runs `lose`, which makes `connection` release its lock, and gives the lock back to it afterwards.
 */
async function lendLock(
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
