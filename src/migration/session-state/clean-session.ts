/**
 * Gives every file the same fresh session as the first one. The protocol's reset clears settings, variables, temporary
 * tables and prepared statements. It keeps the role and releases all locks, so both need extra handling.
 */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import { quotedName } from '../../database/accounts.ts';
import {
  readSession,
  restoreSession,
  type SqlSessionSettings,
  type DatabaseTarget,
} from '../connection/connect.ts';
import type { SecondConnection } from '../connection/second-connection.ts';
import { lendLock } from '../locks/lend-lock.ts';
import { readOwnWrites } from '../locks/hold-locks.ts';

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
