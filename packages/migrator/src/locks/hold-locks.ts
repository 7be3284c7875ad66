/**
 * Takes both migration locks: GET_LOCK on the connection that runs the statements, and then the lease (lease.ts).
 * A migrator that holds both is the only one running. Disposing releases both.
 */

import type { RowDataPacket } from 'mysql2/promise';
import { syncTablePrivileges } from '@holdfast/mariadb/accounts';
import { connect, disconnect, type DatabaseTarget } from '../connection/connect.ts';
import { leaseHolder, leaseLifeMs, prepareLease, takeLease, type HeldLease } from './lease.ts';
import { takeLock } from './server-lock.ts';
import type { ReportProgress } from '../progress.ts';

/** Several heartbeats may be lost before the lease expires. */
const beatMs = leaseLifeMs / 5;

export interface MigrationLockOptions {
  readonly url: string;
  readonly signal: AbortSignal;
  readonly progress: ReportProgress;
  /** How long to wait for another migrator, in ms. */
  readonly waitMs: number;
  /** After how many ms without a heartbeat the lease may be taken over. */
  readonly leaseLifeMs?: number;
}

export interface MigrationLocks extends AsyncDisposable {
  /** Whether the server is a Galera node. */
  readonly isCluster: boolean;
  /** Takes the lease and keeps renewing it. It creates the lease table if needed. */
  takeLease(): Promise<HeldLease>;
}

/**
 * Takes GET_LOCK.
 * @throws OperationError if another migrator holds it for too long
 */
export async function holdLocks(
  target: DatabaseTarget,
  options: MigrationLockOptions,
): Promise<MigrationLocks> {
  const { connection, database } = target;
  const { url, signal, progress, waitMs, leaseLifeMs } = options;
  const isCluster = await readOwnWrites(target);
  await takeLock(connection, {
    database,
    waitMs,
    signal,
    waiting: async (holder) => {
      const lease = await leaseHolder(connection, database);
      progress({ kind: 'waiting', ...(holder ? { holder } : {}), ...(lease ? { lease } : {}) });
    },
  });
  let held: { readonly lease: HeldLease; readonly heartbeat: Heartbeat } | undefined;
  return {
    isCluster,
    takeLease: async () => {
      await prepareLease(connection, database);
      const lease = await takeLease(connection, {
        database,
        waitMs,
        signal,
        waiting: (holder) => {
          progress({ kind: 'waiting', lease: holder });
        },
        ...(leaseLifeMs === undefined ? {} : { lifeMs: leaseLifeMs }),
      });
      held = { lease, heartbeat: startHeartbeat(url, lease) };
      return lease;
    },
    [Symbol.asyncDispose]: async () => {
      await held?.heartbeat.end();
      try {
        await connection.query('ROLLBACK');
        await held?.lease.release(connection);
      } catch {
        // The connection is lost, and GET_LOCK with it, so the next migrator on this server takes the lease at once.
      }
      await syncTablePrivileges(url);
    },
  };
}

/**
 * Makes reads on a lagging Galera node wait for everything committed in the cluster.
 * @returns whether the server is a Galera node
 */
export async function readOwnWrites({ connection }: DatabaseTarget): Promise<boolean> {
  const [rows] = await connection.query<RowDataPacket[]>("SHOW GLOBAL VARIABLES LIKE 'wsrep_on'");
  if (rows[0]?.['Value'] !== 'ON') return false;
  await connection.query('SET SESSION wsrep_sync_wait = 15');
  return true;
}

interface Heartbeat {
  /** Stops the heartbeat and closes its connection. */
  end(): Promise<void>;
}

/**
 * Renews the lease over a separate connection while its holder is busy. Failures are ignored, because a migrator that
 * has lost the lease finds out at its next write.
 */
function startHeartbeat(url: string, lease: HeldLease): Heartbeat {
  const ended = new AbortController();
  let target: DatabaseTarget | undefined;
  let beating: Promise<void> | undefined;
  const beat = async (): Promise<void> => {
    try {
      target ??= await connect(url, ended.signal);
      await lease.renew(target.connection);
    } catch {
      // The server is unreachable, or stalled by the running statement. The next heartbeat reconnects.
      target?.cut();
      target = undefined;
    }
  };
  const timer = setInterval(() => {
    beating ??= beat().finally(() => {
      beating = undefined;
    });
  }, beatMs).unref();
  return {
    end: async () => {
      clearInterval(timer);
      ended.abort();
      await beating;
      if (target) await disconnect(target);
    },
  };
}
