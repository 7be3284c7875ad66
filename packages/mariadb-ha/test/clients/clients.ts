/**
 * Clients of the write address. Like an application's, they go through the proxy and open a new connection each time.
 */
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { until } from '@holdfast/testing/command';
import type { Change, History, Look } from './history.ts';
import { LoadLoop } from '@holdfast/testing/load-loop';

const READERS = 3;
const ACCOUNTS = 5;
const START = 1_000;
/** The bank's constant total. */
export const MONEY = ACCOUNTS * START;
/** How long a client waits for a response, and before it retries, in ms. */
const PATIENCE = 1_500;
const PAUSE = 15;

export class AddressClients extends LoadLoop {
  readonly history = {
    register: [] as Change[],
    list: [] as Change[],
    looks: [] as Look[],
  } satisfies History;
  readonly #readers: readonly string[];
  /** For each address, when its last successful read began. */
  readonly #servedAt = new Map<string, number>();

  /**
   * The tables must exist, and the accounts need privileges on them.
   * @param writesAt the address for the writers; `looksAt` is the one for the readers
   * @param about `alsoAt` is another proxy's address, which gets one of the writers and one of the readers
   */
  constructor(
    writesAt: string,
    looksAt: string,
    { payers = 1, alsoAt }: { payers?: number; alsoAt?: string } = {},
  ) {
    super();
    const { register, list } = this.history;
    const change = (
      changes: Change[],
      statements: (value: number) => readonly string[],
      url = writesAt,
    ): void => this.repeat((round) => this.#change(url, changes, round + 1, statements));
    change(register, (value) => [`UPDATE register SET value = GREATEST(value, ${value})`]);
    change(list, (value) => [`UPDATE list SET items = CONCAT(items, ' ${value}')`], alsoAt);
    for (let payer = 0; payer < payers; payer += 1) change([], (value) => transfer(value + payer));
    this.#readers = Array.from({ length: READERS }, (_, reader) => (reader === 0 && alsoAt) || looksAt);
    for (const url of this.#readers) this.repeat(() => this.#look(url));
  }

  /** @param connection a connection that may create tables */
  static async prepare(connection: Connection): Promise<void> {
    await connection.query('CREATE TABLE IF NOT EXISTS register (id INT PRIMARY KEY, value BIGINT NOT NULL)');
    await connection.query('CREATE TABLE IF NOT EXISTS bank (id INT PRIMARY KEY, cents BIGINT NOT NULL)');
    await connection.query('CREATE TABLE IF NOT EXISTS list (id INT PRIMARY KEY, items LONGTEXT NOT NULL)');
    await connection.query('REPLACE INTO register VALUES (1, 0)');
    await connection.query("REPLACE INTO list VALUES (1, '')");
    for (let id = 1; id <= ACCOUNTS; id += 1)
      await connection.query('REPLACE INTO bank VALUES (?, ?)', [id, START]);
  }

  /** Resolves when a read that began after this call has finished at each address. */
  async lookAnew(): Promise<void> {
    const since = performance.now();
    await until('clients are served', () =>
      this.#readers.every((url) => (this.#servedAt.get(url) ?? 0) > since),
    );
  }

  async #change(
    url: string,
    changes: Change[],
    value: number,
    statements: (value: number) => readonly string[],
  ): Promise<void> {
    const began = performance.now();
    const isAcknowledged = await this.#with(url, async (connection) => {
      for (const sql of statements(value)) await connection.query(sql);
      return true;
    });
    const ended = performance.now();
    changes.push({ value, began, ended, isAcknowledged: isAcknowledged === true });
    await this.pause(PAUSE);
  }

  async #look(url: string): Promise<void> {
    const began = performance.now();
    const row = await this.#with(url, async (connection) => {
      const [[found]] = await connection.query<RowDataPacket[]>(
        'SELECT (SELECT value FROM register) AS register, (SELECT SUM(cents) FROM bank) AS money, (SELECT items FROM list) AS items',
      );
      return found;
    });
    if (row !== undefined) {
      const list = String(row['items']).split(' ').slice(1).map(Number);
      const register = Number(row['register']);
      const money = Number(row['money']);
      this.history.looks.push({ began, ended: performance.now(), register, money, list });
      this.#servedAt.set(url, began);
    }
    await this.pause(PAUSE);
  }

  /** Returns undefined if the work was rejected, disconnected or timed out. */
  async #with<T>(url: string, work: (connection: Connection) => Promise<T>): Promise<T | undefined> {
    let connection: Connection | undefined;
    const limit = AbortSignal.timeout(PATIENCE);
    try {
      connection = await createConnection({ ...connectionOptions(url), connectTimeout: PATIENCE });
      connection.on('error', () => undefined);
      const late = new Promise<undefined>((resolve) =>
        limit.addEventListener('abort', () => resolve(undefined)),
      );
      return await Promise.race([work(connection), late]);
    } catch {
      return undefined;
    } finally {
      connection?.destroy();
    }
  }
}

function transfer(value: number): readonly string[] {
  const from = (value % ACCOUNTS) + 1;
  const to = ((value * 2) % ACCOUNTS) + 1;
  return [
    'START TRANSACTION',
    `UPDATE bank SET cents = cents - ${value % 7} WHERE id = ${from}`,
    `UPDATE bank SET cents = cents + ${value % 7} WHERE id = ${to}`,
    'COMMIT',
  ];
}
