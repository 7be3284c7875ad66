/**
 * Clients that write to the current primary, or with `writers: all` each to a member of its own. They record each row's outcome
 * outside the database.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { createConnection, type Connection } from 'mysql2/promise';
import { connectionOptions } from '../../src/database/connection-url.ts';
import { errorNumber } from '../../src/database/server-error.ts';
import type { DatabaseLease } from '../../src/database/cluster/lease.ts';
import { inTime } from './command.ts';
import type { ReplicatedDatabase } from './replicated.ts';

/** `refused` means that the row was certainly not written. */
type Outcome = 'acknowledged' | 'refused' | 'unknown';

export interface Write {
  readonly id: number;
  readonly server: string;
  /** The latest epoch in which the server was seen to be the primary. */
  readonly epoch: number;
  readonly outcome: Outcome;
  /** When the response arrived, in ms of the monotonic clock. */
  readonly at: number;
}

/** The errors of a read-only server. */
const REFUSALS = new Set([1290, 1836]);
const PAUSE = 8;
const LOOK = 10;
const RECONNECT = 100;

export class Writers implements AsyncDisposable {
  readonly writes: Write[] = [];
  readonly #database: ReplicatedDatabase;
  /** The pause between one client's writes, in ms. */
  readonly #pause: number;
  readonly #over = new AbortController();
  readonly #all: Promise<unknown>;
  /** Each connection with the function that cancels its pending query. */
  readonly #connections = new Map<Connection, () => void>();
  /** The latest epoch of each primary. A lease that was rolled back must not make its writes look older than they are. */
  readonly #epochs = new Map<string, number>();
  #lease: DatabaseLease | undefined;
  #ids = 0;

  /** The table `written (id BIGINT PRIMARY KEY)` must exist. */
  constructor(database: ReplicatedDatabase, count: number, { pause = PAUSE } = {}) {
    this.#database = database;
    this.#pause = pause;
    this.#all = Promise.all([
      this.#watch(),
      ...Array.from({ length: count }, (_, n) =>
        database.isMultiPrimary ? this.#writeToMember(n) : this.#write(),
      ),
    ]);
  }

  get acknowledged(): number {
    return this.writes.filter(({ outcome }) => outcome === 'acknowledged').length;
  }

  /** Resolves with the ms until a write that began after this call was acknowledged. */
  async goOn(): Promise<number> {
    const since = performance.now();
    const before = this.#ids;
    while (!this.writes.some(({ id, outcome }) => id > before && outcome === 'acknowledged')) {
      if (performance.now() - since > 60_000) throw new Error(`nothing is written: ${this.#database.logs()}`);
      await delay(LOOK);
    }
    return performance.now() - since;
  }

  /**
   * Resolves when writes have been acknowledged over `span` ms. Use it to show that nothing happens within an agent
   * timeout.
   */
  async goOnFor(span: number): Promise<void> {
    const since = performance.now();
    while (performance.now() - since < span) await this.goOn();
    await this.goOn();
  }

  /**
   * Returns the longest gap between acknowledgements during the next `during` ms, including a gap that extends beyond
   * them.
   */
  async longestPause(during: number): Promise<number> {
    const since = performance.now();
    await delay(during);
    await this.goOn();
    const times = this.writes
      .filter(({ outcome, at }) => outcome === 'acknowledged' && at >= since)
      .map(({ at }) => at);
    const sorted = [since, ...times].toSorted((one, other) => one - other);
    return Math.max(...sorted.slice(1).map((at, index) => at - (sorted[index] ?? at)));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#over.abort();
    this.#cut();
    await inTime(() => `the writers end: ${this.#database.logs()}`, this.#all);
  }

  /** Cuts connections when the lease changes, as the router does. */
  async #watch(): Promise<void> {
    while (!this.#over.signal.aborted) {
      const lease = await this.#database.lease();
      if (this.#lease !== undefined && lease.epoch !== this.#lease.epoch && !this.#database.isMultiPrimary)
        this.#cut();
      this.#lease = lease;
      await delay(LOOK);
    }
  }

  #cut(): void {
    for (const [connection, end] of this.#connections) {
      connection.destroy();
      end();
    }
  }

  async #write(): Promise<void> {
    while (!this.#over.signal.aborted) {
      const lease = this.#lease;
      if (lease?.state !== 'active' || lease.primary === null) {
        await delay(LOOK);
        continue;
      }
      const epoch = Math.max(lease.epoch, this.#epochs.get(lease.primary) ?? 0);
      this.#epochs.set(lease.primary, epoch);
      const connection = await this.#connect(lease.primary);
      if (connection === undefined) await delay(LOOK);
      else await this.#writeTo(connection, { server: lease.primary, epoch });
    }
  }

  async #writeToMember(n: number): Promise<void> {
    const { members } = this.#database;
    const server = members[n % members.length]?.id ?? '';
    while (!this.#over.signal.aborted) {
      const connection = await this.#connect(server);
      if (connection !== undefined) await this.#writeTo(connection, { server, epoch: 0 });
      await delay(RECONNECT);
    }
  }

  async #connect(server: string): Promise<Connection | undefined> {
    try {
      const connection = await createConnection({
        ...connectionOptions(this.#database.url(server)),
        connectTimeout: 1_000,
      });
      connection.on('error', () => undefined);
      return connection;
    } catch {
      return undefined;
    }
  }

  async #writeTo(connection: Connection, to: Pick<Write, 'server' | 'epoch'>): Promise<void> {
    const { promise: cut, reject } = Promise.withResolvers<never>();
    cut.catch(() => undefined);
    this.#connections.set(connection, () => reject(new Error('cut')));
    const note = (id: number, outcome: Outcome): void =>
      void this.writes.push({ id, outcome, ...to, at: performance.now() });
    try {
      while (!this.#over.signal.aborted && this.#connections.has(connection)) {
        const id = (this.#ids += 1);
        try {
          await Promise.race([connection.query('INSERT INTO written (id) VALUES (?)', [id]), cut]);
          note(id, 'acknowledged');
        } catch (error) {
          note(id, REFUSALS.has(errorNumber(error) ?? 0) ? 'refused' : 'unknown');
          return;
        }
        if (this.#pause > 0) await delay(this.#pause);
      }
    } finally {
      this.#connections.delete(connection);
      connection.destroy();
    }
  }
}
