/** A session for comparisons. It can reserve its connection, holds nothing open while it is idle, and gives way to schema changes. */
import { sleep } from '@holdfast/base';
import { isFatal, type ServerRow, type ServerSession } from '@holdfast/mariadb';
import { COMPARING_SESSION } from '@holdfast/mariadb/compare';
import { processList } from '../cluster/connections.ts';

/** All values are in ms. */
const TIMING = {
  /** A lost primary may have left a transaction open. */
  idle: 10_000,
  /** A statement that runs for longer is stopped as soon as a schema change waits, because writes queue up behind that. */
  yield: 500,
} as const;

/** With the binary log on, opening a MEMORY table on a replica could log an errant TRUNCATE. */
const SETUP = [
  COMPARING_SESSION,
  'SET SESSION sql_log_bin = 0, autocommit = 1, completion_type = NO_CHAIN, lock_wait_timeout = 1, innodb_lock_wait_timeout = 1',
  'SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ',
];

const ABOUT = `SELECT CONNECTION_ID() AS id, VARIABLE_VALUE > @@max_connections AS isSpare
  FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME = 'THREADS_CONNECTED'`;

interface Connected {
  readonly session: ServerSession;
  readonly id: number;
  /** A full server has one more connection for administrators. It is never reserved, because the replicas need it. */
  readonly isSpare: boolean;
}

export class ComparingSession {
  readonly #connect: () => Promise<ServerSession>;
  #connected: Promise<Connected> | undefined;
  #idle: NodeJS.Timeout | undefined;
  #running = 0;
  #isReserved = false;
  #isReleased = true;

  constructor(connect: () => Promise<ServerSession>) {
    this.#connect = connect;
  }

  /** Connects ahead of need and stays connected, since a server at `max_connections` would refuse it later. Call it again to reconnect. */
  reserve(): void {
    this.#isReserved = true;
    if (this.#connected !== undefined) return;
    this.#connected = this.#open();
    void this.release();
  }

  async rows(sql: string): Promise<readonly ServerRow[]> {
    clearTimeout(this.#idle);
    this.#isReleased = false;
    this.#running += 1;
    this.#connected ??= this.#open();
    const connecting = this.#connected;
    let over: AbortController | undefined;
    const slow = setTimeout(() => {
      over = new AbortController();
      void this.#giveWay(connecting, over.signal).catch(() => undefined);
    }, TIMING.yield);
    try {
      return await (await connecting).session.rows(sql);
    } catch (error) {
      const isLost = isFatal(error) || (await connecting.catch(() => undefined)) === undefined;
      if (isLost && this.#connected === connecting) this.close();
      throw error;
    } finally {
      clearTimeout(slow);
      over?.abort();
      this.#running -= 1;
      if (this.#running === 0) this.#idle = setTimeout(() => void this.release(), TIMING.idle).unref();
    }
  }

  /** Rolls back what is open, and releases all locks. It does not wait for a running statement, but disconnects. */
  async release(): Promise<void> {
    clearTimeout(this.#idle);
    this.#isReleased = true;
    const connected = this.#connected;
    if (!this.#isReserved || this.#running > 0) return this.close();
    // Both statements are queued at once, so that a lock that is taken next is not released too.
    const isKept = await connected
      ?.then(async ({ session, isSpare }) => {
        await Promise.all([session.rows('ROLLBACK'), session.rows('UNLOCK TABLES')]);
        return !isSpare;
      })
      .catch(() => false);
    if (isKept === false && this.#isReleased && this.#connected === connected) this.close();
  }

  close(): void {
    this.#isReserved = false;
    void this.#connected?.then(({ session }) => session.close()).catch(() => undefined);
    this.#connected = undefined;
  }

  async #open(): Promise<Connected> {
    const session = await this.#connect();
    try {
      await session.run(...SETUP);
      const [row] = await session.rows(ABOUT);
      // A session that is in use must fail instead, because its locks are gone.
      session.onLost(() => {
        if (this.#isReleased) this.close();
      });
      return { session, id: Number(row?.['id']), isSpare: Number(row?.['isSpare']) === 1 };
    } catch (error) {
      session.close();
      throw error;
    }
  }

  async #giveWay(connecting: Promise<Connected>, signal: AbortSignal): Promise<void> {
    const { id } = await connecting;
    const watcher = await this.#connect();
    try {
      for (; !signal.aborted; await sleep(TIMING.yield, signal)) {
        const waiting = await processList(
          watcher,
          `ID <> ${id} AND STATE = 'Waiting for table metadata lock'`,
        );
        if (waiting.length > 0 && !signal.aborted) await watcher.run(`KILL QUERY ${id}`);
      }
    } finally {
      watcher.close();
    }
  }
}
