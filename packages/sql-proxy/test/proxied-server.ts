/** A real server behind the SQL proxy, which runs in the test's process. A move takes the sessions to new connections of that server. */
import { setTimeout as delay } from 'node:timers/promises';
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { passwordHashes } from '../src/protocol/handshake.ts';
import { proxyRoutinesSql } from '../src/moving/routines.ts';
import { singleServerFeed, UpdateFeed } from '../src/routing/update-feed.ts';
import type { Access } from '../src/routing/routing-update.ts';
import { Routes } from '../src/routing/routes.ts';
import { SqlProxy } from '../src/sql-proxy.ts';
import { spreadUser } from '@holdfast/mariadb/accounts';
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
  /** The same server poses as a replica, once `addReplica` has been called. */
  readonly replicaFeed = new UpdateFeed({
    offer: () => ({
      primary: 'closed',
      coWriter: 'closed',
      replica: 'closed',
      currentReplica: this.#replicaAccess,
      epoch: 0,
    }),
    about: () => ({ port: this.server.port, peers: [], timeout: 3_600_000 }),
    writeLease: () => 0,
    clock: () => this.now,
  });
  spreadsReads = false;
  readonly queries = new QueryStore(0);
  hasStatistics = false;
  port = 0;
  /** It is added to the real time, so that a test can let a limit pass. */
  skipped = 0;
  /** While it is set, the clock does not advance. */
  frozenAt: number | undefined;
  #access: Access = 'open';
  #replicaAccess: Access = 'closed';

  private constructor(server: TestServer, admin: Connection, isEncrypted: boolean) {
    this.server = server;
    this.admin = admin;
    const shared = { clock: () => this.now, log: (line: string) => void this.logged.push(line) };
    const routes = new Routes({
      sourceAt: ({ port }) => (port === 0 ? this.feed : this.replicaFeed),
      ...shared,
    });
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
      spreadsReads: () => this.spreadsReads,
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
    return (this.frozenAt ?? performance.now()) + this.skipped;
  }

  offer(access: Access): void {
    this.#access = access;
    this.feed.publish();
  }

  /** The test must let every read pass the barrier, because the server does not replicate from itself. */
  async addReplica(): Promise<void> {
    const user = `'${spreadUser(ACCOUNT.user)}'@'127.0.0.1'`;
    await this.admin.query(
      `CREATE OR REPLACE USER ${user} IDENTIFIED BY '${ACCOUNT.password}'; GRANT SELECT, SHOW VIEW ON app.* TO ${user}`,
    );
    this.spreadsReads = true;
    this.offerReplica('open');
    this.proxy.routes.seed([0, 1].map((port) => ({ host: '127.0.0.1', port })));
    await until(
      'the replica is known',
      () => this.proxy.routes.choose('reads')?.update?.primary === 'closed',
    );
  }

  offerReplica(access: Access): void {
    this.#replicaAccess = access;
    this.replicaFeed.publish();
  }

  /** Lets clients come and go, so that the next one leaves its connection to the one after. */
  async churn(): Promise<void> {
    for (let clients = 0; clients < 2; clients += 1) await (await this.open()).quit();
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
    this.proxy.spares.close();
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
  async running(user = ACCOUNT.user): Promise<{ id: number; info: string | null }[]> {
    const sql = 'SELECT ID AS id, INFO AS info FROM information_schema.PROCESSLIST WHERE USER = ?';
    return (await this.admin.query<RowDataPacket[]>(sql, [user]))[0] as never;
  }

  async close(): Promise<void> {
    this.proxy.close();
    this.admin.destroy();
    await this.server.close();
  }
}
