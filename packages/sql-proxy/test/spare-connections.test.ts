/** A client that gets the connection of another cannot tell that from a new one. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { after, before, beforeEach, test } from 'node:test';
import { testAccounts } from '@holdfast/mariadb-ha/testing/mariadb';
import { until } from '@holdfast/testing/command';
import { inSoak } from '@holdfast/testing/soak';
import { parseGreeting } from '../src/protocol/handshake.ts';
import { HEADER, STATUS } from '../src/protocol/packets.ts';
import { ServerConnection } from '../src/server-connection.ts';
import { Differential } from './differential.ts';
import { followingScripts } from './habits.ts';
import { ACCOUNT, ProxiedServer } from './proxied-server.ts';
import { describe, RawClient, type ClientOptions } from './raw-client.ts';

const seed = Number(process.env['HOLDFAST_SEED'] ?? 1);
const SESSIONS = Number(process.env['HOLDFAST_SESSIONS'] ?? inSoak(1_000, 40));

let proxied: ProxiedServer;
let differential: Differential;
before(async () => {
  const options = ['--log-bin=binlog', '--binlog-format=ROW', '--log-bin-trust-function-creators'];
  proxied = await ProxiedServer.start([...options, '--sync-binlog=0', '--debug-no-sync']);
  proxied.frozenAt = performance.now();
});
after(() => proxied.close());
beforeEach(async () => {
  for (const session of proxied.proxy.sessions) session.close();
  differential = await new Differential(proxied).createSchema(true);
});

/** Returns the server's id of a connection that has just become a spare one. */
async function leaveSpare(options?: ClientOptions, sql = 'DO 0'): Promise<string> {
  await proxied.churn();
  const client = await proxied.open(options);
  await client.query(sql);
  const id = String(proxied.proxy.find(client.id)?.server?.id);
  await client.quit();
  return id;
}

test('generated sessions get equal answers on the connections of other generated sessions', async (t) => {
  assert.ifError(await differential.search(followingScripts(), { seed, numRuns: SESSIONS }));
  t.diagnostic(JSON.stringify(differential.total));
  assert.ok(differential.total.reused > SESSIONS / 2);
});

test('a proxy that only rolls a connection back is caught', async (t) => {
  const logIn = Reflect.get(ServerConnection.prototype, 'logIn');
  t.mock.method(
    ServerConnection.prototype,
    'logIn',
    async function (this: ServerConnection, ...login: Parameters<typeof logIn>) {
      if (!this.isLoggedIn) return logIn.apply(this, login);
      await this.query('UNLOCK TABLES');
      await this.query('ROLLBACK').catch(() => this.cut('it is in an XA transaction'));
      return (await this.query('DO 0')).bytes.subarray(4);
    },
  );
  const difference = await differential.search(followingScripts(), {
    seed,
    numRuns: 200,
    endOnFailure: true,
  });
  assert.match(String(difference), /proxied:/);
});

test("it has what a login's capabilities and init_connect give, and none of the last results", async (t) => {
  t.after(() => proxied.admin.query("SET GLOBAL init_connect = '', GLOBAL interactive_timeout = DEFAULT"));
  await proxied.admin.query("SET GLOBAL init_connect = 'SET @greeted = 1', GLOBAL interactive_timeout = 77");
  const options = { capabilities: (1 << 8) | (1 << 10) };
  const id = await leaveSpare(options, "SELECT 'a' + 1 FROM seq_1_to_9");
  const client = await proxied.open(options);
  assert.equal(
    await client.value("SELECT CONCAT_WS(' ', FOUND_ROWS(), @@warning_count, CONNECTION_ID())"),
    `0 0 ${id}`,
  );
  const direct = await RawClient.open(proxied.server.port, ACCOUNT, options);
  const sql =
    'SELECT @greeted, @@sql_mode, @@wait_timeout, @@collation_database, @@collation_connection, DATABASE()';
  assert.equal(describe(await client.query(sql)), describe(await direct.query(sql)));
  direct.close();
});

test('its locks end when its client leaves, and it is closed if nobody takes it', async () => {
  await leaveSpare({}, "DO GET_LOCK('left', 0)");
  assert.deepEqual((await proxied.admin.query("SELECT GET_LOCK('left', 100) AS has"))[0], [{ has: 1 }]);
  assert.equal(proxied.proxy.spares.size, 1);
  proxied.skipped += 1_000;
  await until('it is closed', async () => (await proxied.running()).length === 0);
});

test('another account or driver gets a new one', async () => {
  const id = await leaveSpare();
  const [service = ACCOUNT] = testAccounts.services;
  for (const open of [
    () => RawClient.open(proxied.port, service),
    () => proxied.open({ deprecatesEof: true }),
  ])
    assert.notEqual(await (await open()).value('SELECT CONNECTION_ID()'), id);
});

test("a late KILL with the id of a client's greeting does not hit the next client", async () => {
  const killer = await proxied.open();
  const gone: number[] = [];
  for (let clients = 0; clients < 5; clients += 1) {
    const client = await proxied.open();
    gone.push(client.id);
    await client.quit();
  }
  const next = await proxied.open();
  for (const id of gone) await killer.query(`KILL ${id}`);
  assert.equal(await next.value('SELECT 1'), '1');
  await killer.query(`KILL ${next.id}`);
  await next.closed();
});

test('nor does one with an id that a client has asked for, or has seen in the process list', async () => {
  const killer = await proxied.open();
  for (const showId of [
    (client: RawClient) => client.query('SELECT CONNECTION_ID()'),
    () => killer.query('SHOW PROCESSLIST'),
    () => killer.query('SELECT id FROM information_schema.processlist'),
  ]) {
    await proxied.churn();
    const client = await proxied.open();
    await showId(client);
    const id = proxied.proxy.find(client.id)?.server?.id;
    await client.quit();
    const next = await proxied.open();
    await killer.query(`KILL ${id}`);
    assert.equal(await next.value('SELECT 1'), '1');
  }
});

test('a client that gives up on a statement leaves its connection, without its transaction', async () => {
  await proxied.admin.query("DO GET_LOCK('gate', 100)");
  await proxied.churn();
  const client = await proxied.open();
  await client.query('BEGIN; INSERT INTO t (v) VALUES (4711)');
  const session = proxied.proxy.find(client.id) ?? assert.fail();
  const id = session.server?.id;
  void client.query("DO GET_LOCK('gate', 100)").catch(() => undefined);
  await until('the statement runs', () => session.phase === 'running');
  client.close();
  await until('the proxy has noticed', () => session.client.hasEnded);
  await proxied.admin.query("DO RELEASE_LOCK('gate')");
  await until('the session has ended', () => session.phase === 'closed');
  const next = await proxied.open();
  assert.equal(
    await next.value(
      "SELECT CONCAT_WS(' ', COUNT(*), IS_FREE_LOCK('gate'), CONNECTION_ID()) FROM t WHERE v = 4711",
    ),
    `0 1 ${id}`,
  );
});

test('a statement that does not end is cut off after its client has disconnected', async () => {
  await proxied.churn();
  const client = await proxied.open();
  const session = proxied.proxy.find(client.id) ?? assert.fail();
  void client.query('DO SLEEP(1000)').catch(() => undefined);
  await until('the statement runs', () => session.phase === 'running');
  client.close();
  await until('the session has ended', () => {
    proxied.skipped += 100;
    return session.phase === 'closed';
  });
});

test("while clients come and go, the greeting follows the server's defaults within a second", async (t) => {
  const greetsWithAutocommit = async (): Promise<boolean> => {
    const socket = connect(proxied.port, '127.0.0.1');
    const [bytes] = await once(socket, 'data');
    socket.destroy();
    return (parseGreeting(bytes.subarray(HEADER)).status & STATUS.autocommit) !== 0;
  };
  await proxied.churn();
  assert.equal(await greetsWithAutocommit(), true);
  t.after(() => proxied.admin.query('SET GLOBAL autocommit = 1'));
  await proxied.admin.query('SET GLOBAL autocommit = 0');
  proxied.skipped += 1_000;
  assert.ok(proxied.proxy.spares.isInDemand);
  assert.equal(await greetsWithAutocommit(), false);
});

test('a schema change gets no time to end after its client has disconnected', async (t) => {
  const holder = await proxied.open();
  t.after(() => holder.close());
  await holder.query('BEGIN; SELECT * FROM t');
  await proxied.churn();
  const client = await proxied.open();
  const session = proxied.proxy.find(client.id) ?? assert.fail();
  void client.query('ALTER TABLE t ADD never INT').catch(() => undefined);
  await until('the statement runs', () => session.phase === 'running');
  client.close();
  // The proxy's clock stands still, so no time limit can end it.
  await until('the session has ended', () => session.phase === 'closed');
});
