/** A real server behind the SQL proxy, which runs in the test's process. A move takes the sessions to new connections of that server. */
import { setTimeout as delay } from 'node:timers/promises';
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { passwordHashes } from '../src/protocol/handshake.ts';
import { proxyRoutinesSql } from '../src/moving/routines.ts';
import { singleServerFeed } from '../src/routing/update-feed.ts';
import type { Access } from '../src/routing/routing-update.ts';
import { Routes } from '../src/routing/routes.ts';
import { SqlProxy } from '../src/sql-proxy.ts';
import { connectionOptions } from '@holdfast/mariadb';
import { startMariadb, testAccounts, type TestServer } from '@holdfast/mariadb-ha/testing/mariadb';
import { RawClient, type ClientOptions } from './raw-client.ts';
import { QueryStore } from '../src/statistics/query-store.ts';
import type { StatementReport } from '../src/statistics/query-figures.ts';

export const ACCOUNT = testAccounts.migrator;

/** A differential test waits for something tens of thousands of times, so this polls more often than other tests do. */
async function until(what: string, isSo: () => boolean | Promise<boolean>): Promise<void> {
  const giveUp = performance.now() + 120_000;
  while (!(await isSo())) {
    if (performance.now() > giveUp) throw new Error(`not so: ${what}`);
    await delay(1);
  }
}

export class ProxiedServer {
  readonly server: TestServer;
  readonly admin: Connection;
  readonly logged: string[] = [];
  readonly proxy: SqlProxy;
  readonly feed = singleServerFeed(
    () => ({ port: this.server.port, access: this.#access }),
    () => this.now,
  );
  readonly queries = new QueryStore(0);
  hasStatistics = false;
  port = 0;
  /** It is added to the real time, so that a test can let a limit pass. */
  skipped = 0;
  #access: Access = 'open';

  private constructor(server: TestServer, admin: Connection, isEncrypted: boolean) {
    this.server = server;
    this.admin = admin;
    const shared = { clock: () => this.now, log: (line: string) => void this.logged.push(line) };
    const routes = new Routes({ sourceAt: () => this.feed, ...shared });
    const passwords = (user: string) =>
      [ACCOUNT, ...testAccounts.services]
        .filter((one) => one.user === user)
        .map(({ password }) => passwordHashes(password));
    const statistics = {
      isOn: () => this.hasStatistics,
      version: '1',
      report: (service: string, report: StatementReport) => this.queries.add(service, report, Date.now()),
    };
    this.proxy = new SqlProxy({
      routes,
      passwords,
      isEncrypted,
      primaryWait: () => 600_000,
      statistics,
      ...shared,
    });
    routes.seed([{ host: '127.0.0.1', port: 0 }]);
  }

  static async start(options: readonly string[] = [], isEncrypted = false): Promise<ProxiedServer> {
    const server = await startMariadb(testAccounts, ['--max-allowed-packet=64M', ...options]);
    const admin = await createConnection({ ...connectionOptions(server.url()), multipleStatements: true });
    for (const sql of proxyRoutinesSql(['app'])) await admin.query(sql);
    const proxied = new ProxiedServer(server, admin, isEncrypted);
    proxied.port = await proxied.proxy.listen('writes', '127.0.0.1', 0);
    return proxied;
  }

  get now(): number {
    return performance.now() + this.skipped;
  }

  offer(access: Access): void {
    this.#access = access;
    this.feed.publish();
  }

  /** Makes the proxy forget what it knows of the schema, as the beginning of any change does. */
  announce(): void {
    this.offer('full');
    this.offer('open');
  }

  open(options?: ClientOptions): Promise<RawClient> {
    return RawClient.open(this.port, ACCOUNT, options);
  }

  /** A planned change. Sessions with open work stay, as when the change is given up. */
  async move(): Promise<void> {
    const sessions = this.#sessions();
    this.offer('draining');
    await until('the sessions have left', () =>
      sessions.every((one) => one.server === undefined || (one.state.hasOpenWork && one.phase !== 'working')),
    );
    this.offer('open');
  }

  /** Gives the proxy an occasion to read the sessions. Whether it has must not change any answer. */
  async pause(): Promise<void> {
    this.skipped += 1_000;
    await delay(60);
  }

  async untilUnused(): Promise<void> {
    await until('the last session has ended', async () => (await this.running()).length === 0);
  }

  /** The server ends its side of every connection without notice. */
  async crash(): Promise<void> {
    const servers = this.#sessions().flatMap(({ server }) => server ?? []);
    this.announce();
    for (const { id } of servers) await this.admin.query(`KILL ${id}`).catch(() => undefined);
    await until('the proxy has noticed', () => servers.every(({ isOpen }) => !isOpen));
    await until(
      'they have ended',
      async () => !(await this.running()).some(({ id }) => servers.some((one) => one.id === id)),
    );
  }

  #sessions() {
    return this.proxy.sessions;
  }

  /** Returns the server's connections of the clients' account. */
  async running(): Promise<{ id: number; info: string | null }[]> {
    const sql = 'SELECT ID AS id, INFO AS info FROM information_schema.PROCESSLIST WHERE USER = ?';
    return (await this.admin.query<RowDataPacket[]>(sql, [ACCOUNT.user]))[0] as never;
  }

  async close(): Promise<void> {
    this.proxy.close();
    this.admin.destroy();
    await this.server.close();
  }
}
