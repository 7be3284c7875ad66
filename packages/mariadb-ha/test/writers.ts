/**
 * Clients that write to the current primary, or with `writers: all` each to a member of its own. They record each row's outcome
 * outside the database.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { createConnection, type Connection } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import type { DatabaseLease } from '../src/cluster/lease.ts';
import { inTime } from '@holdfast/testing/command';
import type { ReplicatedDatabase } from './replicated.ts';
import { LoadLoop } from '@holdfast/testing/load-loop';
import { WriteLog, type Write as LoggedWrite } from '@holdfast/mariadb/testing/write-log';

interface Target {
  readonly server: string;
  /** The latest epoch in which the server was seen to be the primary. */
  readonly epoch: number;
}

export type Write = LoggedWrite & Target;

const PAUSE = 8;
const LOOK = 10;
const RECONNECT = 100;

export class Writers extends LoadLoop {
  readonly #log = new WriteLog<Target>();
  readonly writes = this.#log.writes;
  readonly #database: ReplicatedDatabase;
  /** The pause between one client's writes, in ms. */
  readonly #pause: number;
  /** Each connection with the function that cancels its pending query. */
  readonly #connections = new Map<Connection, () => void>();
  /** The latest epoch of each primary. A lease that was rolled back must not make its writes look older than they are. */
  readonly #epochs = new Map<string, number>();
  #lease: DatabaseLease | undefined;

  /** The table `written (id BIGINT PRIMARY KEY)` must exist. */
  constructor(database: ReplicatedDatabase, count: number, { pause = PAUSE } = {}) {
    super();
    this.#database = database;
    this.#pause = pause;
    this.repeat(() => this.#watch());
    for (let n = 0; n < count; n += 1)
      this.repeat(() => (database.isMultiPrimary ? this.#writeToMember(n) : this.#write()));
  }

  get acknowledged(): number {
    return this.#log.acknowledged.length;
  }

  /** Resolves with the ms until a write that began after this call was acknowledged. */
  goOn(): Promise<number> {
    return this.#log.goOn(() => this.#database.logs());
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
    return this.#log.longestPause(since);
  }

  override async end(): Promise<void> {
    const ended = super.end();
    this.#cut();
    await inTime(() => `the writers end: ${this.#database.logs()}`, ended);
  }

  /** Cuts connections when the lease changes, as the router does. */
  async #watch(): Promise<void> {
    const lease = await this.#database.lease();
    if (this.#lease !== undefined && lease.epoch !== this.#lease.epoch && !this.#database.isMultiPrimary)
      this.#cut();
    this.#lease = lease;
    await this.pause(LOOK);
  }

  #cut(): void {
    for (const [connection, end] of this.#connections) {
      connection.destroy();
      end();
    }
  }

  async #write(): Promise<void> {
    const lease = this.#lease;
    if (lease?.state !== 'active' || lease.primary === null) return this.pause(LOOK);
    const epoch = Math.max(lease.epoch, this.#epochs.get(lease.primary) ?? 0);
    this.#epochs.set(lease.primary, epoch);
    const connection = await this.#connect(lease.primary);
    if (connection === undefined) await this.pause(LOOK);
    else await this.#writeTo(connection, { server: lease.primary, epoch });
  }

  async #writeToMember(n: number): Promise<void> {
    const { members } = this.#database;
    const server = members[n % members.length]?.id ?? '';
    const connection = await this.#connect(server);
    if (connection !== undefined) await this.#writeTo(connection, { server, epoch: 0 });
    await this.pause(RECONNECT);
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

  async #writeTo(connection: Connection, to: Target): Promise<void> {
    const { promise: cut, reject } = Promise.withResolvers<never>();
    cut.catch(() => undefined);
    this.#connections.set(connection, () => reject(new Error('cut')));
    const send = (id: number): Promise<unknown> =>
      Promise.race([connection.query('INSERT INTO written (id) VALUES (?)', [id]), cut]);
    while (!this.isOver && (await this.#log.write(send, to)))
      if (this.#pause > 0) await this.pause(this.#pause);
    this.#connections.delete(connection);
    connection.destroy();
  }
}
