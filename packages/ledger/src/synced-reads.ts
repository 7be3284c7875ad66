/**
 * Reads that return only durable data. InnoDB makes a commit visible before it is on disk. After a power loss, a client
 * could then hold an entry or a signed checkpoint whose number is reused. So a reader that sees something new commits a
 * row of its own, which syncs everything before it, and only then responds.
 */
import type { Pool, PoolConnection, RowDataPacket } from 'mysql2/promise';
import { sequencerTable } from '@holdfast/mariadb/tables';

/** The query timeout, after which the server counts as unavailable, in ms. */
const READ_TIMEOUT = 10_000;

/** This updates row 2, so that it does not wait for the sequencer's lock on row 1. */
const SYNC = `INSERT INTO ${sequencerTable} VALUES (2, 1, '', '', '2000-01-01') ON DUPLICATE KEY UPDATE epoch = epoch + 1`;
/** With a binary log or with Galera, a commit is durable before it is visible. */
const IS_SAFE = "SHOW VARIABLES WHERE Variable_name IN ('log_bin', 'wsrep_on') AND Value = 'ON'";

/** The size of a log according to a read. */
export interface LogSize {
  readonly log: string;
  readonly size: number;
}

export interface SyncedRead {
  readonly sql: string;
  readonly values: unknown[];
  readonly reach: (rows: readonly RowDataPacket[]) => readonly LogSize[];
}

export class SyncedReads {
  readonly #pool: Pool;
  /** The durable size of each log, which only increases. */
  readonly #synced = new Map<string, number>();
  #isSafe: boolean | undefined;

  constructor(pool: Pool) {
    this.#pool = pool;
  }

  /** Records a size that is known to be durable, and so needs no sync. */
  note({ log, size }: LogSize): void {
    if (this.#isNew({ log, size })) this.#synced.set(log, size);
  }

  #isNew({ log, size }: LogSize): boolean {
    return size > (this.#synced.get(log) ?? 0);
  }

  async rows({ sql, values, reach }: SyncedRead): Promise<RowDataPacket[]> {
    // The read and the sync share a connection, because a server restart in between could have lost what was read.
    const connection = await this.#pool.getConnection();
    try {
      const [rows] = await connection.query<RowDataPacket[]>({ sql, values, timeout: READ_TIMEOUT });
      const reached = reach(rows).filter((one) => this.#isNew(one));
      if (reached.length > 0) await this.#sync(connection);
      for (const one of reached) this.note(one);
      connection.release();
      return rows;
    } catch (error) {
      // The connection may still be running the query that timed out.
      connection.destroy();
      throw error;
    }
  }

  async #sync(connection: PoolConnection): Promise<void> {
    this.#isSafe ??= (await connection.query<RowDataPacket[]>(IS_SAFE))[0].length > 0;
    if (!this.#isSafe) await connection.query({ sql: SYNC, timeout: READ_TIMEOUT });
  }
}
