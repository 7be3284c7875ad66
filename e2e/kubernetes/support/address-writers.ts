/**
 * Clients that write to the one address of an App's database, as its pods do, and record the outcome of each row
 * outside it.
 */
import assert from 'node:assert/strict';
import { Resolver } from 'node:dns/promises';
import { connect, type Socket } from 'node:net';
import type { TestContext } from 'node:test';
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { pollUntil } from '@holdfast/base';
import { RESOURCE_TYPES, type KubeClient, type KubeObject } from '@holdfast/kube';
import { parseConnectionUrl } from '@holdfast/mariadb';
import { LoadLoop } from '@holdfast/testing/load-loop';
import { WriteLog, type Write } from '@holdfast/mariadb/testing/write-log';

/** A client's timeout for a response, and for connecting to one of several addresses as Node does, in ms. */
const ANSWER_TIMEOUT = 2_000;
const CONNECT_TIMEOUT = 250;
const DNS_PORT = 53;
const PAUSE = 10;
const GIVE_UP = 120_000;
const SAMPLED_CONNECTIONS = 20;

/**
 * Returns a resolver that queries the cluster's DNS pod directly, because its Service may lead through a node that a
 * test kills.
 */
export async function clusterResolver(client: KubeClient): Promise<Resolver> {
  type Slice = KubeObject & {
    readonly endpoints: readonly { readonly addresses: readonly string[] }[];
    readonly ports: readonly { readonly port: number }[];
  };
  const labelSelector = 'kubernetes.io/service-name=kube-dns';
  const selector = { namespace: 'kube-system', labelSelector };
  const { items } = await client.list<Slice>(RESOURCE_TYPES.EndpointSlice, selector);
  const servers = items.flatMap(({ endpoints, ports }) =>
    endpoints.flatMap(({ addresses }) =>
      addresses.map((address) => `${address}:${ports[0]?.port ?? DNS_PORT}`),
    ),
  );
  const resolver = new Resolver({ timeout: 500, tries: 2 });
  resolver.setServers(servers);
  return resolver;
}

export interface HostResolver {
  resolve4(host: string): Promise<string[]>;
}

/** For the addresses on a machine. */
export const NUMERIC_HOSTS: HostResolver = { resolve4: (host) => Promise.resolve([host]) };

export class AddressWriters extends LoadLoop {
  readonly #log = new WriteLog();
  readonly writes = this.#log.writes;
  readonly #resolver: HostResolver;
  readonly #url: ReturnType<typeof parseConnectionUrl>;

  /** @param url whose host the resolver knows; the table `written (id BIGINT PRIMARY KEY)` has to be there */
  constructor(resolver: HostResolver, url: string, count = 4) {
    super();
    this.#resolver = resolver;
    this.#url = parseConnectionUrl(url);
    for (let n = 0; n < count; n += 1) this.repeat(() => this.#write());
  }

  get acknowledged(): readonly Write[] {
    return this.#log.acknowledged;
  }

  /** Resolves when a write that began after this call was acknowledged. */
  async goOn(): Promise<void> {
    await this.#log.goOn();
  }

  /** Asserts that a change loses no write. The pause is only reported, because all nodes share this machine's CPUs. */
  async outlast(t: TestContext, change: () => Promise<void>): Promise<void> {
    const since = performance.now();
    await change();
    await this.goOn();
    t.diagnostic(`writes waited for ${this.longestPause(since)} ms at most`);
    assert.deepEqual(await this.contradictions(), []);
  }

  /** Returns the longest time without an acknowledgement since a monotonic time, in ms. */
  longestPause(since: number): number {
    return this.#log.longestPause(since);
  }

  /** Returns a sentence for each acknowledged row that is missing, and each refused row that exists. */
  async contradictions(): Promise<string[]> {
    // Clients may go on meanwhile.
    const writes = [...this.writes];
    // The address includes a member that has just rejoined, whose proxy refuses connections until it has found the primary.
    const read = () => this.sql('SELECT id FROM written');
    const found = await pollUntil(() => read().catch(() => undefined), { interval: PAUSE, timeout: GIVE_UP });
    const rows = new Set((found ?? (await read())).map((row) => Number(row['id'])));
    return writes.flatMap(({ id, outcome }) => {
      if (outcome === 'acknowledged' && !rows.has(id)) return [`${id} was acknowledged and is lost`];
      return outcome === 'refused' && rows.has(id) ? [`${id} was refused and is there`] : [];
    });
  }

  /** One statement on a connection of its own. */
  async sql(text: string): Promise<readonly RowDataPacket[]> {
    const connection = await this.#connect();
    try {
      const [rows] = await connection.query<RowDataPacket[]>(text);
      return Array.isArray(rows) ? rows : [];
    } finally {
      connection.destroy();
    }
  }

  /** Returns the distinct values of an expression over several connections that are open at the same time. */
  async across(expression: string, port = this.#url.port): Promise<string[]> {
    const connections: Connection[] = [];
    const values = new Set<string>();
    try {
      for (let n = 0; n < SAMPLED_CONNECTIONS; n += 1) {
        const connection = await this.#connect(port);
        connections.push(connection);
        const [[row]] = await connection.query<RowDataPacket[]>(`SELECT ${expression} AS value`);
        values.add(String(row?.['value']));
      }
      return [...values].toSorted();
    } catch {
      return [];
    } finally {
      for (const connection of connections) connection.destroy();
    }
  }

  async #write(): Promise<void> {
    const connection = await this.#connect().catch(() => undefined);
    if (connection === undefined) return this.pause(PAUSE);
    const send = (id: number): Promise<unknown> =>
      connection.query({ sql: 'INSERT INTO written (id) VALUES (?)', values: [id], timeout: ANSWER_TIMEOUT });
    while (!this.isOver && (await this.#log.write(send, {}))) await this.pause(PAUSE);
    connection.destroy();
  }

  async #connect(port = this.#url.port): Promise<Connection> {
    const { host, user, password, database } = this.#url;
    const stream = await this.#reach(host, port);
    // mysql2 waits for ever for the greeting of a stream that it was given, also once that has ended.
    const { promise: over, reject } = Promise.withResolvers<never>();
    over.catch(() => undefined);
    stream.once('close', () => reject(new Error('no greeting')));
    const timer = setTimeout(() => stream.destroy(), ANSWER_TIMEOUT);
    try {
      const connecting = createConnection({ stream, user, password, database: database ?? '' });
      connecting.catch(() => undefined);
      const connection = await Promise.race([connecting, over]);
      connection.on('error', () => undefined);
      return connection;
    } catch (error) {
      stream.destroy();
      throw error;
    } finally {
      clearTimeout(timer);
    }
  }

  /** The first of the host's addresses that answers. */
  async #reach(host: string, port: number): Promise<Socket> {
    const addresses = await this.#resolver.resolve4(host);
    for (const address of addresses) {
      const socket = connect({ host: address, port });
      const { promise, resolve } = Promise.withResolvers<boolean>();
      socket.once('connect', () => resolve(true)).on('error', () => resolve(false));
      const timer = setTimeout(() => resolve(false), CONNECT_TIMEOUT);
      const isThere = await promise.finally(() => clearTimeout(timer));
      if (isThere) return socket;
      socket.destroy();
    }
    throw new Error(`none of ${host} answers`);
  }
}
