/** Read-your-writes on a replica. A replica may lag by seconds, so each read first waits for it to catch up. */
import type { Pool } from 'mysql2/promise';
import { isUnavailable, withConnection, type Sql } from './database.ts';

/** How long a replica may take to catch up before the primary is used instead. */
const CATCH_UP_SECONDS = 1;

export interface Pools {
  /** The pool for DATABASE_URL. */
  readonly primary: Pool;
  /** The pool for DATABASE_READ_URL, which is set only with several servers. */
  readonly replicas: Pool | undefined;
}

/** `work` sees every write that was acknowledged before this call. It may be run twice, so it must only read. */
export async function readOwnWrites<T>(
  { primary, replicas }: Pools,
  work: (sql: Sql) => Promise<T>,
): Promise<T> {
  if (replicas !== undefined) {
    const position = await withConnection(primary, lastPosition);
    try {
      const read = await withConnection(replicas, async (sql) =>
        (await hasCaughtUp(sql, position)) ? { result: await work(sql) } : undefined,
      );
      if (read !== undefined) return read.result;
    } catch (error) {
      if (!isUnavailable(error)) throw error;
    }
  }
  return withConnection(primary, work);
}

/** Returns the GTID of the last write, or null on Galera, where `wsrep_sync_wait` needs no position. */
async function lastPosition(sql: Sql): Promise<string | null> {
  const [row] = await sql<{ gtid: string | null }[]>(
    'SELECT IF(@@wsrep_on, NULL, @@gtid_binlog_pos) AS gtid',
  );
  return row?.gtid ?? null;
}

async function hasCaughtUp(sql: Sql, position: string | null): Promise<boolean> {
  if (position === null) {
    await sql('SET SESSION wsrep_sync_wait = 1');
    return true;
  }
  // Without a replica, the read address leads to the primary, which would wait for its own write in vain.
  const statement = 'SELECT IF(@@read_only, MASTER_GTID_WAIT(?, ?), 0) AS late';
  const [row] = await sql<{ late: number }[]>(statement, [position, CATCH_UP_SECONDS]);
  return Number(row?.late) === 0;
}
