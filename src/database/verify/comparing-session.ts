/** A session for comparisons. It connects when it is needed, disconnects when it is idle, and gives way to schema changes. */
import { sleep } from '../../base/sleep.ts';
import { processList } from '../cluster/connections.ts';
import { COMPARING_SESSION } from '../compare/checksums.ts';
import { isFatal } from '../server-error.ts';
import type { ServerRow, ServerSession } from '../server/server-session.ts';

/** All values are in ms. */
const TIMING = {
  /** Closing also ends a transaction that a lost primary has left open. */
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

interface Connected {
  readonly session: ServerSession;
  readonly id: number;
}

export class ComparingSession {
  readonly #connect: () => Promise<ServerSession>;
  #connected: Promise<Connected> | undefined;
  #idle: NodeJS.Timeout | undefined;
  #running = 0;

  constructor(connect: () => Promise<ServerSession>) {
    this.#connect = connect;
  }

  async rows(sql: string): Promise<readonly ServerRow[]> {
    clearTimeout(this.#idle);
    this.#running += 1;
    const connecting = (this.#connected ??= this.#open());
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
      if (this.#running === 0) this.#idle = setTimeout(() => this.close(), TIMING.idle).unref();
    }
  }

  /** Rolls back what is open, and releases all locks. */
  close(): void {
    void this.#connected?.then(({ session }) => session.close()).catch(() => undefined);
    this.#connected = undefined;
  }

  async #open(): Promise<Connected> {
    const session = await this.#connect();
    try {
      await session.run(...SETUP);
      return { session, id: Number(await session.text('CONNECTION_ID()')) };
    } catch (error) {
      session.close();
      throw error;
    }
  }

  async #giveWay(connecting: Promise<Connected>, signal: AbortSignal): Promise<void> {
    const [{ id }, watcher] = [await connecting, await this.#connect()];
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
